import ClusterModel
import Host
import Synchronization

/// Has PostgreSQL read a quoted value back before it is written to a file that a server uses.
final class SettingsReadBack: Sendable {
    private static let probeName: String = "pgbastion.read_back"
    /// Limit: values that were read back.
    private static let maximumKnown: Int = 1000

    private let known: Mutex<Set<[UInt8]>> = Mutex([])

    /// - Throws: Only if PostgreSQL answers, and with another value: a full disk must not keep a node from pledging.
    func verify(settings: [String: String], input: PostgresSettingsInput) throws(BastionError) {
        for (name, value) in settings.sorted(by: { $0.key < $1.key }) where Self.needsEscapes(value: value) {
            guard !known.withLock({ $0.contains(Array(value.utf8)) }) else { continue }
            switch ask(about: value, input: input) {
            case .value(let read) where read.utf8.elementsEqual(value.utf8):
                known.withLock { known in
                    if known.count >= Self.maximumKnown { known = [] }
                    known.insert(Array(value.utf8))
                }
            case .unknown: break
            case .value, .rejected:
                throw BastionError(
                    .invalidConfiguration, "cannot write setting \"\(name)\": PostgreSQL would read another value",
                    hint: "remove control characters from it")
            }
        }
    }

    /// Between quotes, other printable ASCII characters stand for themselves. A failover changes only such values, and need not wait.
    private static func needsEscapes(value: String) -> Bool {
        value.utf8.contains { !(32...126).contains($0) || "'\\".utf8.contains($0) }
    }

    private func ask(about value: String, input: PostgresSettingsInput) -> SettingQuery.Answer {
        let file: String = input.ownDirectory + "/read-back.conf"
        defer { FileEntry(file).delete() }
        do { try DurableFiles.write("\(Self.probeName) = \(SettingsText.quoted(value))\n", to: file, lasting: false) } catch {
            return .unknown
        }
        let answer: SettingQuery.Answer = SettingQuery(binDirectory: input.binDirectory, configFile: file).ask(for: Self.probeName)
        // Programs that cannot run at all say nothing about the value.
        if case .rejected = answer, SettingQuery(binDirectory: input.binDirectory).value(of: "port") == nil { return .unknown }
        return answer
    }
}
