import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode
import Operations

/// The node that a restore brings up: its configuration, from this machine or else from the backup. Nothing is written here.
package struct RestoredNode: Sendable {
    let site: RecoverySite
    /// The machine has no configuration file.
    let isBare: Bool
    /// Missing secrets, then the missing configuration file: whoever finds that file finds its token too.
    private(set) var files: [SiteFile] = []
    /// Configuration keys that lost their value.
    private(set) var redactedKeys: [String] = []
    private(set) var warnings: [String] = []

    /// - Parameter token: `--token-file`; nil generates a token where none exists.
    package init(configurationPath path: String, source: RestoreSource, input: RestoreInput, token: Secret?) throws(BastionError) {
        let existing = try RecoverySite.configurationIfPresent(at: path)
        var configuration: NodeConfiguration
        if let existing {
            configuration = existing
            if input.address != nil || input.set != nil { warnings.append("--address and --set are not applied: \(path) exists") }
        } else {
            let text = try Self.configuration(at: path, from: source, input)
            configuration = try text.parsed(as: path)
            redactedKeys = text.redactedKeys
            files = [text.file(at: Paths.absolute(path))]
            warnings = configuration.hooks.programs.compactMap { hook in
                guard let program = hook.arguments.first, program.hasPrefix("/"), !Files.isExecutable(program) else { return nil }
                return "hooks.\(hook.key) runs \(program), which is not on this machine"
            }
            warnings += ArchivedSite.missingKeyFiles(of: configuration.backup)
            if source.files.configuration.values.isEmpty { warnings.append("the backup has no configuration: defaults are used") }
        }
        let secrets = [
            configuration.api.authTokenFile.map { SiteFile.secret(token, at: $0) },
            configuration.raft.secretFile.map { SiteFile.secret(nil, at: $0) },
        ].compactMap(\.self).filter { !$0.exists }
        let text = files.first?.text ?? Files.text(of: path) ?? ""
        files = secrets + files
        let reader = TokenFileAccess.standard(orElse: Dictionary(secrets.map { ($0.path, Array($0.text.utf8)) }) { first, _ in first })
        do throws(ConfigurationErrors) {
            configuration = try ConfigurationFile.parse(text: text, file: path, tokenFiles: reader).configuration
        } catch {
            throw error.bastionError
        }
        isBare = existing == nil
        site = RecoverySite(configuration: configuration, configurationPath: path)
    }

    package static func configuration(at path: String, from source: RestoreSource, _ input: RestoreInput) throws(BastionError)
        -> ConfigurationText
    {
        let name = input.node ?? (input.asNewNode == true ? nil : defaultName(source, address: input.address))
        let node = if let name { name } else { try OwnPlace.name() }
        let record = source.state.memberNodes.first { $0.name.rawValue == node }
        let known = input.address ?? record.flatMap { OwnPlace.isLocal($0.host) ? $0.host : nil }
        let address = if let known { known } else { try OwnPlace.address(towards: nil) }
        var text = source.files.configuration(node: node, address: address, path: path)
        text.command = "restore"
        if record?.kind == .witness {
            text.removeKeys(startingWith: "postgresql.")
        } else if text["postgresql.data_dir"] == nil, let layout = source.files.defaultLayout {
            text["postgresql.bin_dir"] = layout.binDirectory
            text["postgresql.data_dir"] = layout.dataDirectory
        }
        try text.apply(input.set ?? [])
        return text
    }

    /// The member with this machine's host name, else the one with its address, else the former primary.
    private static func defaultName(_ source: RestoreSource, address: String?) -> String {
        let members = source.state.memberNodes
        let here = members.filter { member in address.map { $0 == member.host } ?? OwnPlace.isLocal(member.host) }
        let match = members.first { $0.name.rawValue == OwnPlace.shortHostName } ?? (here.count == 1 ? here.first : nil)
        return (match?.name ?? source.state.primary?.node ?? source.state.dataNodes.first?.name)?.rawValue ?? source.manifest.source.node
    }
}

extension TokenFileAccess {
    /// Reads as the daemon will once the `planned` files are written.
    fileprivate static func standard(orElse planned: [String: [UInt8]]) -> TokenFileAccess {
        guard case .read(let read) = TokenFileAccess.standard else { return .skip }
        return .read { path throws(FileProblem) in
            if let bytes = planned[path] { bytes } else { try read(path) }
        }
    }
}
