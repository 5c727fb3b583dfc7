import AccessRules
import ClusterModel
import Glibc
import Host

/// Our marked parts of the operator's files: the end of `postgresql.conf`, one block each of `pg_hba.conf` and
/// `pg_ident.conf`. Everything else in them is left as it is.
struct LocalConfiguration: Sendable {
    /// What the derived lines depend on. The rules are parsed, so included files and the machine's addresses count too.
    struct Derivation: Sendable, Equatable {
        var rules: [AccessRule]
        var replicationUser: String
        var rewindUser: String
        var proxies: [String]
        var trust: ProxyTrust
    }

    static let includeMark = "# pgbastion: keep this line last"
    private static let maximumAttempts: Int = 3
    static let identMap = "pgbastion"

    let input: PostgresSettingsInput
    let layout: ConfigurationLayout
    let members: [String]
    /// AG24: the service roles are admitted by TLS only; nil: as the rules say that are there.
    var enforcesTLS: Bool?
    /// AG26: replicas ask the primary for its slots, as the role with which they stream.
    var syncsSlots = false
    /// `AccessOrder.hasOldProxy`; nil: as the block says that is there.
    var hasOldProxy: Bool?
    /// Takes the place of the operator's rules.
    var replacement: AccessText?
    /// `AccessText.mark` of the cluster's rules that the operator's came from.
    var mark: String?
    var derivedLines: LastResult<Derivation, [String]> = LastResult()

    /// Brings all files into the wanted form; files that are right already are not touched.
    func apply() throws(BastionError) {
        try IncludeLines(input: input, configFile: layout.configFile).write()
        guard input.managesHBA else { return }
        let files: AccessRuleFiles = AccessRuleFiles(input: input, layout: layout)
        // An operator who corrects a file does so while starts fail, each of which comes here.
        for _ in 0..<Self.maximumAttempts where try writeBlocks(files: files) { return }
        throw BastionError(.busy, "could not write \"\(layout.hbaFile)\": it keeps changing")
    }

    /// - Returns: false if a file was edited meanwhile; nothing is written then.
    private func writeBlocks(files: AccessRuleFiles) throws(BastionError) -> Bool {
        let stamps: [FileStamp?] = [FileStamp(layout.hbaFile), FileStamp(layout.identFile)]
        let present: AccessText = try files.operatorText()
        let hba: String = replacement?.hba ?? present.hba
        let block: [String] = (mark.map { [ManagedBlock.markPrefix + $0] } ?? []) + accessRules + derivedRules(from: hba, files: files)
        // The mark is written last: after a crash, both files are written again.
        let texts: [String] = [
            ManagedBlock.text(block: identRules, operatorText: replacement?.ident ?? present.ident ?? ""),
            ManagedBlock.text(block: block, operatorText: hba),
        ]
        guard stamps == [FileStamp(layout.hbaFile), FileStamp(layout.identFile)] else { return false }
        for (text, path) in zip(texts, [layout.identFile, layout.hbaFile]) {
            try DurableFiles.update(text, at: path, mode: Self.mode(of: path))
        }
        return true
    }

    /// Whether this server's files carry our parts already.
    var isInPlace: Bool {
        get throws(BastionError) { try Files.read(layout.configFile)?.contains(LocalConfiguration.includeMark) ?? false }
    }

    /// The lines that depend on the operator's rules.
    private func derivedRules(from hba: String, files: AccessRuleFiles) -> [String] {
        let rules: [AccessRule]
        // PostgreSQL does not load such a file either, and `AccessWatch` reports why.
        do { rules = try HBAParser.rules(text: hba, path: layout.hbaFile, context: files.context) } catch { rules = [] }
        // This node's own proxy connects from the node's address, or from any local one if that is a name.
        let own: String = IPHost(input.nodeAddress) == nil ? "samehost" : input.nodeAddress
        let derivation = Derivation(
            rules: rules, replicationUser: input.replicationUser, rewindUser: input.rewindUser, proxies: members + [own], trust: proxyTrust)
        return derivedLines.value(for: derivation) {
            ManagedBlock.derivedLines(
                for: $0.rules, replicationUser: $0.replicationUser, rewindUser: $0.rewindUser, proxies: $0.proxies, trust: $0.trust)
        }
    }

    var proxyTrust: ProxyTrust {
        if hasOldProxy ?? ManagedBlock.trustsByAddress(in: presentBlock) { return .byAddress }
        return ProxyAuthority(input: input, layout: layout).canVerify ? .certified : .unavailable
    }

    /// AG23: the superuser only over the local socket; the service users only from members.
    var accessRules: [String] {
        let map = identRules.isEmpty ? "" : " map=\(LocalConfiguration.identMap)"
        var rules = ["local all \(LocalConfiguration.word(input.superuser)) peer\(map)"]
        let isChosen = ["require", "verify-ca", "verify-full"].contains(input.sslMode)
        let kind = isChosen || enforcesTLS ?? isEnforced ? "hostssl" : "host"
        let databases: String = DatabaseChoice.candidates(for: input.database).map { LocalConfiguration.word($0) }.joined(separator: ",")
        for address in ["samehost"] + Set(members.map(LocalConfiguration.network)).sorted() {
            let network = LocalConfiguration.word(address, isAddress: true)
            rules.append(
                "\(kind) replication \(LocalConfiguration.word(input.replicationUser)) \(network) scram-sha-256")
            rules.append("\(kind) \(databases) \(LocalConfiguration.word(input.rewindUser)) \(network) scram-sha-256")
            if syncsSlots {
                rules.append("\(kind) \(databases) \(LocalConfiguration.word(input.replicationUser)) \(network) scram-sha-256")
            }
            guard kind == "hostssl" else { continue }
            // A rule of the operator for everybody would let them in below.
            rules.append("hostnossl replication \(LocalConfiguration.word(input.replicationUser)) \(network) reject")
            rules.append("hostnossl all \(LocalConfiguration.word(input.rewindUser)) \(network) reject")
            if syncsSlots { rules.append("hostnossl all \(LocalConfiguration.word(input.replicationUser)) \(network) reject") }
        }
        return rules
    }

    /// After a start the members are known before the cluster's settings are.
    private var isEnforced: Bool { presentBlock.contains("\nhostssl replication \(Self.word(input.replicationUser)) samehost ") }

    private var presentBlock: String {
        do throws(BastionError) { return ManagedBlock.block(of: try Files.read(layout.hbaFile) ?? "") } catch { return "" }
    }

    /// Only when the operating system's user has another name than the superuser.
    var identRules: [String] {
        guard let user = UserAccount.current?.name, user != input.superuser else { return [] }
        return [
            "\(LocalConfiguration.identMap) \(LocalConfiguration.word(user)) \(LocalConfiguration.word(input.superuser))"
        ]
    }

    /// A bare address is a network of one host; a name stays a name.
    static func network(_ address: String) -> String {
        IPHost(unzoned: address) == nil ? address : address + (address.contains(":") ? "/128" : "/32")
    }

    /// Quoted, so that a role called `all` or one with a space means itself.
    private static func word(_ text: String, isAddress: Bool = false) -> String {
        let plain = String(decoding: text.utf8.filter { !"\"\n\r".utf8.contains($0) }, as: UTF8.self)
        return isAddress ? plain : "\"\(plain)\""
    }

    static func mode(of path: String) -> mode_t { FileStatus(of: path).map { $0.permissions & 0o777 } ?? 0o600 }
}

/// Settings in `postgresql.auto.conf` would override the settings file.
enum AutoConfiguration {
    /// Deletes settings from the file of a stopped server; a running one needs `ALTER SYSTEM RESET`.
    static func delete(_ names: Set<String>, in dataDirectory: String) throws(BastionError) {
        try SettingsText.edit(file: dataDirectory + "/postgresql.auto.conf") { $0.delete(settings: names) }
    }
}
