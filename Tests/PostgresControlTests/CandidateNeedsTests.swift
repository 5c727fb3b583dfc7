import ClusterModel
import DataCore
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

@Suite struct CandidateNeedsTests {
    private let directory: TestDirectory = TestDirectory("pgb-needs")

    private func plugins(node: String, installed: [String], allowed: String?) throws -> OutputPlugins {
        try DurableFiles.makeDirectory(directory.file(node))
        for name in installed { try DurableFiles.write("", to: directory.file("\(node)/\(name).so"), lasting: false) }
        return OutputPlugins(row: [directory.file(node), "$libdir", allowed], dataDirectory: directory.file("data"))
    }

    private func slot(plugin: String, isTemporary: Bool = false) -> SlotFacts {
        var slot: SlotFacts = SlotFacts(name: plugin, isPhysical: false, isActive: false)
        (slot.plugin, slot.isTemporary) = (plugin, isTemporary)
        return slot
    }

    @Test func `SE13 a replica must have and allow each output plugin that the primary can use`() throws {
        let offered: [String: String] = try plugins(node: "a", installed: ["wal2json"], allowed: nil).offered(to: [slot(plugin: "wal2json")]
        )
        let lacking: OutputPlugins = try plugins(node: "b", installed: [], allowed: nil)
        #expect(lacking.differences(from: offered)["wal2json"]?.contains("not installed here") == true)
        let forbidding: OutputPlugins = try plugins(node: "c", installed: ["wal2json"], allowed: "pgoutput, test_decoding")
        #expect(forbidding.differences(from: offered)["wal2json"]?.contains("output_plugin_libraries") == true)
        #expect(try plugins(node: "d", installed: ["wal2json"], allowed: "pgoutput, \"wal2json\"").differences(from: offered).isEmpty)
    }

    @Test func `SE13 what the primary lacks too, or only a temporary slot needs, bars no replica`() throws {
        let slots: [SlotFacts] = [slot(plugin: "gone"), slot(plugin: "forbidden"), slot(plugin: "brief", isTemporary: true)]
        let offered: [String: String] = try plugins(node: "a", installed: ["forbidden", "brief"], allowed: "brief").offered(to: slots)
        #expect(try plugins(node: "b", installed: ["forbidden"], allowed: "").differences(from: offered).isEmpty)
    }

    @Test func `SE6 checksum failures are remembered after a rewind and a reverted clone, and forgotten after a clone`() throws {
        let input: PostgresSettingsInput = PostgresSettingsInput(
            binDirectory: "/bin", dataDirectory: directory.file("data"), stateDirectory: directory.file("state"), socketDirectory: "/tmp",
            port: 5432, listenAddresses: [], logFile: directory.file("log"))
        try DurableFiles.makeDirectory(input.ownDirectory)
        let first: DataIdentity = .drawn()
        try first.write(input.dataIDFile)
        var record: DamageRecord = DamageRecord(of: first.id, input: input)
        record.databases = ["shop"]
        try record.write(input: input)
        func obstacle() throws -> String? {
            var facts: PostgresFacts = PostgresFacts(dataDirectory: .present)
            facts.dataID = try DataIdentity.read(input.dataIDFile)?.id
            DamageWatch(input: input).complete(facts: &facts)
            return facts.readiness?.promotionObstacle
        }
        var rewind: JobJournal = try JobJournal(kind: .rewind, input: input)
        try rewind.record(.committed)
        #expect(try obstacle()?.contains("checksum failures in shop") == true)
        var clone: JobJournal = try JobJournal(kind: .clone, input: input)
        try clone.record(.committed)
        #expect(try obstacle() == nil)
        try clone.revert()
        #expect(try obstacle() != nil)
    }
}
