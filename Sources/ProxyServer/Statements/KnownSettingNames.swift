import Synchronization

/// The custom settings that the sessions of each database have named. The sessions of a pool run the same statements, so what one has
/// read another may read after its move.
final class KnownSettingNames: Sendable {
    /// Limit: any client that can log in can add names.
    private static let databaseLimit: Int = 1_024

    private let names: Mutex<[String: Set<SettingName>]> = Mutex([:])

    func add(_ name: SettingName, database: String) {
        // Another session's encoding may have no such character.
        guard name.allSatisfy({ $0 < 128 }) else { return }
        names.withLock { names in
            guard names[database].map({ $0.count < SQLFindings.nameLimit }) ?? (names.count < Self.databaseLimit) else { return }
            names[database, default: []].insert(name)
        }
    }

    func names(database: String) -> Set<SettingName> { names.withLock { $0[database] } ?? [] }
}
