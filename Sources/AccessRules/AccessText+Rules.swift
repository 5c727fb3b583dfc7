import ClusterModel
import Digests

extension AccessText {
    /// Parses both files as one server would.
    ///
    /// - Returns: Their records, with any passwords; none for `pg_ident.conf` if it is not given.
    package func lines(hbaPath: String, identPath: String, context: AuthContext) throws(BastionError) -> RuleLines {
        _ = try HBAParser.rules(text: hba, path: hbaPath, context: context)
        _ = try IdentMapping.all(text: ident ?? "", path: identPath, context: context)
        return RuleLines(
            hba: try AuthFile(text: hba, path: hbaPath, context: context).canonicalLines,
            ident: try AuthFile(text: ident ?? "", path: identPath, context: context).canonicalLines)
    }

    /// For everything that leaves the cluster. The general rules of redaction apply to comments only, because they would damage a rule.
    package var redacted: AccessText {
        func redact(_ text: String) -> String {
            AuthFile.physicalLines(of: AuthRedaction.redacted(text)).map { String(decoding: $0, as: UTF8.self) }.map { line in
                guard let comment = line.firstIndex(of: "#"), line[..<comment].count(where: { $0 == "\"" }) % 2 == 0 else { return line }
                return line[..<comment] + Redactor().redact(text: String(line[comment...]))
            }.joined(separator: "\n")
        }
        return AccessText(hba: redact(hba), ident: ident.map(redact))
    }

    /// Identifies one version of the cluster's rules. A backup's redacted copy has the same mark, and another cluster's rules do not.
    package func mark(version: UInt64) -> String {
        let lines: [ArraySlice<UInt8>] = AuthFile.physicalLines(of: AuthRedaction.redacted(hba) + "\n" + (ident ?? ""))
        return "\(version) " + SHA256.hex(lines.flatMap { $0.prefix { $0 != UInt8(ascii: "#") } + [0] }).prefix(16)
    }
}

extension RuleLines {
    package var redacted: RuleLines { RuleLines(hba: hba.map(AuthRedaction.redacted), ident: ident) }

    /// Passwords do not count, so that it reveals nothing about them.
    package var digest: String { String(SHA256.hex((redacted.hba + [""] + ident).joined(separator: "\n")).prefix(16)) }

    /// A password was replaced by `Redactor.mark`, so these rules cannot work.
    package var isRedacted: Bool { hba.contains { $0.contains("=" + Redactor.mark) } }

    package var text: AccessText { AccessText(hba: hba.map { $0 + "\n" }.joined(), ident: ident.map { $0 + "\n" }.joined()) }
}
