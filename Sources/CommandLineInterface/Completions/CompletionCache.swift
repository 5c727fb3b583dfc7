import Digests
import FoundationEssentials
import Glibc
import Host

/// Names as the daemon gave them last, in `$XDG_CACHE_HOME/pgbastion/`; a file per source and cluster.
struct CompletionCache: Sendable {
    /// Limit: older names are not offered.
    static let oldest = 24 * 3600

    private let folder: String
    private let path: String

    /// nil when there is no place for caches.
    init?(_ source: ValueSource.Names, _ line: ParsedArguments, _ environment: [String: String]) {
        let base = environment["XDG_CACHE_HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil }
        guard let root = base ?? environment["HOME"].map({ $0 + "/.cache" }), root.hasPrefix("/") else { return nil }
        folder = root + "/pgbastion"
        let place = ["addr", "context", "config"].flatMap { line.list($0) }.joined(separator: "\n")
        path = folder + "/complete-\(source.rawValue)-\(SHA256.hex(place).prefix(16))"
    }

    /// Empty when there are none, or none that are young enough.
    func read() -> [String] {
        guard let stamp = FileStamp(path), time(nil) - stamp.seconds <= Self.oldest else { return [] }
        return (Files.text(of: path) ?? "").split(separator: "\n").map(String.init)
    }

    /// A cache that cannot be written is none.
    func write(_ names: [String]) {
        let text = names.map { $0 + "\n" }.joined()
        do {
            try DurableFiles.makeDirectories(folder, mode: 0o700)
            try DurableFiles.write(text, to: path, lasting: false)
        } catch {
            return
        }
    }
}
