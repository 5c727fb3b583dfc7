import ClusterModel
import Host

/// What is known about damage in a node's data. PostgreSQL forgets its counters in a crash, but the damage stays.
struct DamageRecord: Codable, Sendable, Hashable {
    /// The data that are concerned. A clone or restore draws another id, which ends the record.
    private var dataIDs: [DataID]
    /// Those in which the server has counted checksum failures.
    var databases: [String] = []
    /// The first of the places in which `verify` has found damage.
    var places: [String]?
    /// The databases in which amcheck has found damage. Checksums cannot show that it is repaired.
    var needAmcheck: Set<String>?
    /// RFC 3339: when the last verification began that found the data intact. Failures that were counted before are repaired.
    var verifiedAt: String?

    /// An empty one if these data have none.
    init(of data: DataID, input: PostgresSettingsInput) {
        if let stored = Self.read(input: input), stored.dataIDs.contains(data) { self = stored } else { self.init(data: data) }
    }

    private init(data: DataID) { dataIDs = [data] }

    /// A file that cannot be read is replaced when a failure is counted.
    private static func read(input: PostgresSettingsInput) -> DamageRecord? {
        guard let text = Files.text(of: input.damageFile) else { return nil }
        do { return try OwnJSON.decode(DamageRecord.self, text, input.damageFile) } catch { return nil }
    }

    /// Before the data get the id `next` and keep their pages, as in a rewind or a major upgrade.
    static func extend(to next: DataID, input: PostgresSettingsInput) throws(BastionError) {
        guard var record = read(input: input), !record.dataIDs.contains(next) else { return }
        guard let present = try DataIdentity.read(input.dataIDFile)?.id, record.dataIDs.contains(present) else { return }
        record.dataIDs.append(next)
        try record.write(input: input)
    }

    func write(input: PostgresSettingsInput) throws(BastionError) {
        try DurableFiles.write(try OwnJSON.encode(self, input.damageFile), to: input.damageFile)
    }
}
