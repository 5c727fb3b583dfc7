import ClusterModel
import Host
import LocalNode

/// Where a recovery kit is saved: `[USER@]HOST:PATH`, or a path on this machine.
package struct KitDestination: Sendable {
    package static let forms: String = "[USER@]HOST:PATH, or a file on a mounted volume that outlives the cluster"

    /// Safety: a file that differs is kept, because it may be the only kit of other backups.
    private static let saveScript: String = #"""
        set -e; umask 077; rm -f "$1.new"; cat >"$1.new"; \#
        if [ -e "$1" ] && ! cmp -s "$1" "$1.new"; then mv "$1" "$1.old-$2"; fi; mv "$1.new" "$1"; sync "$1" "$(dirname "$1")" || sync
        """#
    /// It prints the machine's name and addresses.
    private static let probeScript: String = #"""
        d=$(dirname "$1"); [ -d "$d" ] && [ -w "$d" ] && [ ! -d "$1" ] || { echo "not a file in a writable directory" >&2; exit 1; }; \#
        uname -n; hostname -I 2>/dev/null || true
        """#

    package let text: String
    /// `[USER@]HOST`; nil for this machine.
    private let login: String?
    private let path: String

    package init(parsing text: String) throws(BastionError) {
        let parts: (login: String?, path: String) = Self.split(text)
        guard text != "-", !text.contains("://"), !parts.path.isEmpty, !text.hasSuffix("/"), !text.utf8.contains(where: { $0 < 0x20 })
        else {
            throw BastionError(.usage, "the destination of the recovery kit does not name a file", hint: "use \(Self.forms)")
        }
        self.text = text
        login = try parts.login.map { (login) throws(BastionError) in try SSHDestinations(hosts: []).destination(node: "", host: login) }
        path = login == nil ? Paths.resolved(Paths.absolute(text)) : parts.path.hasPrefix("/") ? parts.path : "./" + parts.path
    }

    package var host: String? { login.map(Self.host) }

    /// Refuses a place that is lost with the cluster, or that whoever reads the backups can read. Changes nothing.
    ///
    /// - Parameters:
    ///   - members: The names and addresses of the nodes.
    ///   - volumes: Paths on this machine's own volumes.
    ///   - stores: The repository and the locations of state backups.
    func check(members: Set<String>, volumes: [String], stores: [String]) async throws(BastionError) {
        try refuse(localReason(members: members, volumes: volumes, stores: stores))
        let words: [Substring] = try await run(Self.probeScript).split(whereSeparator: \.isWhitespace)
        if let host, !members.isDisjoint(with: words.map(String.init)) { try refuse("\(host) is a member of the cluster") }
    }

    /// What can be told without asking the destination.
    func localReason(members: Set<String>, volumes: [String], stores: [String]) -> String? {
        for store in stores {
            let other: (login: String?, path: String) = Self.split(store)
            let directory: String =
                other.login == nil ? Paths.resolved(Paths.absolute(store)) : other.path.hasPrefix("/") ? other.path : "./" + other.path
            if other.login.map(Self.host) == host, Self.isInside(path, directory) { return "it is inside \(store), beside the backups" }
        }
        if let host { return members.contains(host) || OwnPlace.isLocal(host) ? "\(host) is a member of the cluster" : nil }
        if let place = ["/tmp", "/run", "/dev"].first(where: { Self.isInside(path, $0) }) {
            return "\(place) does not outlive this machine"
        }
        guard let device = FileStatus(of: Paths.parent(of: path))?.device else { return "its directory does not exist" }
        return volumes.first { FileStatus(of: $0)?.device == device }.map { "it is on the same volume as \($0)" }
    }

    /// Returns after the kit was read back.
    package func save(_ kit: RecoveryKit) async throws(BastionError) {
        let bytes: [UInt8] = try JSONText.encode(kit) + [0x0A]
        _ = try await run(Self.saveScript, input: bytes)
        // A login script may print something first.
        guard try await run(#"cat "$1""#).hasSuffix(String(decoding: bytes, as: UTF8.self)) else {
            throw BastionError(.integrity, "the recovery kit in \(text) differs from what was written", hint: "choose another place")
        }
    }

    private func refuse(_ reason: String?) throws(BastionError) {
        guard let reason else { return }
        throw refusal(
            .preconditionFailed, "kit_destination", "cannot keep the recovery kit with the passphrase in \(text): \(reason)",
            hint: "use \(Self.forms)")
    }

    private func run(_ script: String, input: [UInt8] = []) async throws(BastionError) -> String {
        let words: [String] = ["-c", script, "sh", path, "\(wallClockMilliseconds())"]
        let command: String = "sh " + words.map { ShellWord.quoted($0) }.joined(separator: " ")
        let outcome: ExternalTool.Outcome = try await ExternalTool(program: login == nil ? "/bin/sh" : "ssh", timeout: .seconds(120))
            .run(login.map { SSHDestinations.batchOptions + ["--", $0, command] } ?? words, piping: input)
        guard outcome.exitStatus == 0 else {
            throw BastionError(
                .io, "could not write the recovery kit to \(text)", detail: outcome.errorLines.last,
                hint: "the directory must exist" + (login.map { ", and `ssh \($0)` must log in without a prompt" } ?? ""))
        }
        return String(decoding: outcome.output, as: UTF8.self)
    }

    /// As `scp` does; an IPv6 address is in brackets.
    private static func split(_ text: String) -> (login: String?, path: String) {
        let hostEnd: String.Index = text.firstRange(of: "]:")?.lowerBound ?? text.startIndex
        guard BackupLocation.isRemote(text), let colon = text[hostEnd...].firstIndex(of: ":") else { return (nil, text) }
        let path: Substring = text[colon...].dropFirst()
        return (text[..<colon].filter { !"[]".contains($0) }, String(path.trimmingPrefix("~/")))
    }

    private static func host(of login: String) -> String { String(login.split(separator: "@").last ?? "") }

    private static func isInside(_ path: String, _ directory: String) -> Bool {
        path.hasPrefix(directory.hasSuffix("/") ? directory : directory + "/")
    }
}
