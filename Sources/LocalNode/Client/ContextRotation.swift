import ClusterModel
import Digests
import HTTPAPI
import Host
import Operations

/// Gives the contexts of this machine the CA and the API token that `secrets rotate` has made. A context belongs to the cluster if it has
/// the old one, so a context with a named token keeps that.
package struct ContextRotation {
    private let path: String?
    private let rotation: SecretsRotateOperation.Output

    private static let certificateEnd: String = "-----END CERTIFICATE-----"

    package init(contexts path: String?, rotation: SecretsRotateOperation.Output) { (self.path, self.rotation) = (path, rotation) }

    /// - Returns: The names of the contexts that have changed.
    package func apply() throws(BastionError) -> [String] {
        var file: ContextFile = try ContextFile.load(path)
        // Several contexts may share a file, so all are read before any is written.
        let withOldToken: [ClusterContext] = file.entries.filter(hasFormerToken)
        var changed: Set<String> = Set(withOldToken.map(\.name))
        for case let (tokenFile?, token?) in withOldToken.map({ ($0.tokenFile, rotation.apiToken) }) {
            try DurableFiles.write(token + "\n", to: tokenFile)
        }
        for (index, entry) in file.entries.enumerated() {
            guard let authorities = newAuthorities(of: entry), let own = ContextTrust.file(entry.name, contexts: path) else { continue }
            // A file that `--ca` has named is the operator's, and stays as it is.
            try ContextFile.write(authorities, to: own)
            file.entries[index].authorityFile = own
            changed.insert(entry.name)
        }
        if !changed.isEmpty { try file.save(path) }
        return changed.sorted()
    }

    private func hasFormerToken(_ context: ClusterContext) -> Bool {
        guard let token = context.tokenFile.flatMap({ Files.text(of: $0) }).flatMap({ ClientConnection.token($0, source: "") }) else {
            return false
        }
        return rotation.formerTokenDigests?.contains(SHA256.hex(token.value)) == true
    }

    private func newAuthorities(of context: ClusterContext) -> String? {
        let trusted: [String] = Self.certificates(in: context.authorityFile.flatMap { Files.text(of: $0) })
        let (former, new): ([String], [String]) = (
            Self.certificates(in: rotation.formerAuthorities), Self.certificates(in: rotation.authority)
        )
        guard !new.isEmpty, trusted.contains(where: former.contains) else { return nil }
        let isFormerInvalid: Bool = rotation.finished || rotation.apiToken != nil
        return (trusted.filter { !new.contains($0) && !(isFormerInvalid && former.contains($0)) } + new).joined()
    }

    /// Each with the same line ends, and without the text around it.
    private static func certificates(in text: String?) -> [String] {
        (text ?? "").split(separator: certificateEnd).compactMap { part in
            let lines: [Substring] = Array(part.split(whereSeparator: \.isNewline).drop { !$0.hasSuffix("-----BEGIN CERTIFICATE-----") })
            return lines.isEmpty ? nil : (lines.map(String.init) + [certificateEnd, ""]).joined(separator: "\n")
        }
    }
}
