/// pgbastion's lines at the top of `pg_hba.conf` and `pg_ident.conf`. Everything else in these files is the operator's.
package enum ManagedBlock {
    package static let begin: String = "# pgbastion: begin (written by pgbastion, changes are overwritten)"
    package static let end: String = "# pgbastion: end"
    /// The lines between this one and `end` come from `StandInRules` and `ProxyRules`.
    static let proxyHeading: String = "# pgbastion: for the proxies, which apply the rules below to the client's own address"
    /// Followed by `AccessText.mark` of the cluster's rules that were last written below the block.
    package static let markPrefix: String = "# pgbastion: rules version "

    /// Tells such lines from those of `ProxyTrust.byAddress`.
    private static let trustNote: String = "# pgbastion: `trust` without a certificate only repeats what the rules below allow"

    /// Whether the file's block has lines of `ProxyTrust.byAddress`.
    package static func trustsByAddress(in text: String) -> Bool {
        proxyLines(of: text).contains(where: isTrust) && !proxyLines(of: text).contains(trustNote)
    }

    /// Whether the file's block has lines of `ProxyTrust.certified`.
    package static func trustsByCertificate(in text: String) -> Bool {
        proxyLines(of: text).contains { $0.hasSuffix(" trust " + ProxyTrust.option) }
    }

    private static func proxyLines(of text: String) -> ArraySlice<String> { lines(of: block(of: text)).drop { $0 != proxyHeading } }

    private static func isTrust(line: String) -> Bool { line.hasSuffix(" trust") }

    package static func mark(in text: String) -> String? {
        lines(of: block(of: text)).first { $0.hasPrefix(markPrefix) }.map { String($0.dropFirst(markPrefix.count)) }
    }

    /// The block with its first and last line; empty if there is none.
    package static func block(of text: String) -> String {
        let lines: [String] = self.lines(of: text)
        return range(in: lines).map { lines[$0].map { $0 + "\n" }.joined() } ?? ""
    }

    /// The file without the block.
    package static func operatorText(of text: String) -> String {
        var lines: [String] = self.lines(of: text)
        if let block = range(in: lines) { lines.removeSubrange(block) }
        return AuthFile.normalized(lines.joined(separator: "\n"))
    }

    /// The block comes first, because the first matching rule counts.
    package static func text(block: [String], operatorText: String) -> String {
        (block.isEmpty ? "" : ([begin] + block + [end, ""]).joined(separator: "\n")) + operatorText
    }

    /// The end of the block, which depends on the operator's rules.
    ///
    /// - Parameter proxies: The members' addresses.
    package static func derivedLines(
        for rules: [AccessRule], replicationUser: String, rewindUser: String, proxies: [String], trust: ProxyTrust
    ) -> [String] {
        var proxied: [String] = StandInRules(rules: rules).lines + ProxyRules.lines(for: rules, members: proxies, trust: trust)
        if trust != .byAddress, proxied.contains(where: isTrust) { proxied.insert(trustNote, at: 0) }
        // Safety: the service roles are decided first, so they never get a proxy's `trust`.
        return ServiceRoleRules.lines(for: rules, replicationUser: replicationUser, rewindUser: rewindUser)
            + (proxied.isEmpty ? [] : [proxyHeading] + proxied)
    }

    /// Who wrote which line; lines count from 1.
    static func origins(in text: String) -> (_ line: Int) -> AccessRule.Origin {
        let lines: [String] = self.lines(of: text)
        guard let block = range(in: lines) else { return { _ in .operator } }
        let heading: Int = lines[block].firstIndex(of: proxyHeading) ?? block.upperBound
        return { !block.contains($0 - 1) ? .operator : $0 - 1 > heading ? .proxy : .service }
    }

    private static func lines(of text: String) -> [String] { AuthFile.physicalLines(of: text).map { String(decoding: $0, as: UTF8.self) } }

    private static func range(in lines: [String]) -> ClosedRange<Int>? {
        guard let first = lines.firstIndex(of: begin), let last = lines[first...].firstIndex(of: end) else { return nil }
        return first...last
    }
}
