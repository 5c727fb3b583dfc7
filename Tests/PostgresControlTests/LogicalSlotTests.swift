import ClusterModel
import PostgresTestKit
import Testing
import Waiting

@testable import PostgresControl

/// AG26 with real servers: a copied slot goes on where its consumer was.
struct LogicalSlotTests {
    @Test func `a slot file of PostgreSQL 18 loses its synced flag and gets a new checksum (AG26)`() throws {
        let hex: [String] = [
            "a11c050158f7140f05000000b800000073000000000000000000000000000000000000000000000000000000000000000000",
            "000000000000000000000000000000000000000000000000000000000000050000000000000000000000f102000028000003",
            "000000000000000000000000d803000300000000000000000000000000746573745f6465636f64696e670000000000000000",
            "0000000000000000000000000000000000000000000000000000000000000000000000000000000000000001010000000000",
        ]
        let file: SlotFile = try #require(SlotFile.bytes(hex: hex.joined()).flatMap { SlotFile($0) })
        #expect(file.isSynced && !file.unsynced.isSynced && file.unsynced.isFailover)
        #expect(Array(file.unsynced.bytes[4..<8]) == [0x90, 0xDB, 0x17, 0x67])
    }

    @Test func `the file of a slot says where its snapshot lies`() throws {
        var bytes = [UInt8](repeating: 0, count: 200)
        bytes.replaceSubrange(0..<4, with: [0xA1, 0x1C, 0x05, 0x01])
        bytes[80] = 5
        bytes.replaceSubrange(96..<104, with: [0xF0, 0x96, 0x02, 0x03, 0x0A, 0, 0, 0])
        let file = try #require(SlotFile(bytes))
        #expect(file.isLogical && file.restart == LSN(0xA_0302_96F0) && file.snapshotPath == "pg_logical/snapshots/A-30296F0.snap")
        #expect(SlotFile.bytes(hex: "a11c0501") == [0xA1, 0x1C, 0x05, 0x01] && SlotFile.bytes(hex: "0g") == nil)
        bytes[0] = 0
        #expect(SlotFile(bytes) == nil && SlotFile([1, 2]) == nil)
    }

    @Test func `settings and access rules let PostgreSQL carry slots itself from version 17 on`() {
        var managed = ManagedSettings(upstream: nil, slot: nil, applicationName: "a", synchronousStandbyNames: "")
        #expect(SlotSettings.carrying(managed, PostgresVersion(major: 17)).isEmpty)
        managed.carriesSlots = true
        managed.awaitedSlots = ["node2", "node3"]
        #expect(
            SlotSettings.carrying(managed, PostgresVersion(major: 16)).keys.sorted() == [
                "hot_standby_feedback", "wal_receiver_status_interval",
            ])
        let new = SlotSettings.carrying(managed, PostgresVersion(major: 17))
        #expect(new["synchronized_standby_slots"] == "node2,node3" && new["sync_replication_slots"] == "off")
        #expect(
            SlotSettings.areCarried(by: "a = 'b'\nhot_standby_feedback = 'on'\n")
                && !SlotSettings.areCarried(by: "hot_standby_feedback = 'off'"))
    }

    @Test func `changes that were committed before and after a promotion are read once from the copied slot`() async {
        await #expect(processExitsWith: .success) {
            let logical = ["wal_level": "logical", "max_prepared_transactions": "5"]
            try await withNodes("node-1", "node-2", adjust: { $0.commandLineSettings.merge(logical) { $1 } }) { nodes in
                let (old, new) = (nodes[0], nodes[1])
                try await old.bootstrap()
                try await new.join(old)
                old.run("CREATE TABLE t (x int)", "SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
                // Some transaction runs at any time, so decoding begins with a snapshot that only the primary has.
                old.run("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'one'", "CHECKPOINT")
                old.run("BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'two'", "COMMIT PREPARED 'one'", "CHECKPOINT")
                old.run("INSERT INTO t VALUES (3)")
                #expect(old.changes() == ["1", "3"])
                old.run("CHECKPOINT", "INSERT INTO t VALUES (4)")
                #expect(old.changes() == ["4"])

                var following = new.settings(following: old)
                following.carriesSlots = true
                try await new.perform(.applySettings(following))
                #expect(await new.copies(from: old) == [SlotCopy("cdc", .copyable)])
                new.server.stop()
                try await new.perform(.prepareStandby(following))
                try await new.perform(.copySlots(from: old.endpoint, ["cdc", "gone"]))
                try await new.start()
                // A daemon that knows nothing of the new copy still drops it before a promotion.
                _ = await PostgresServer(new.input).perform(.dropCopies([]))
                #expect(new.server.query("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'cdc'") == "0")
                new.server.stop()
                try await new.perform(.prepareStandby(following))
                try await new.perform(.copySlots(from: old.endpoint, ["cdc"]))
                try await new.start()
                let isReady = await Eventually.holds { await new.copies(from: old) == [SlotCopy("cdc", .ready)] }
                #expect(isReady)
                try await new.perform(.dropCopies([]))

                old.run("INSERT INTO t VALUES (5)")
                #expect(old.changes() == ["5"])
                let hasFive = await new.catchesUp(with: old)
                #expect(hasFive)
                #expect(await new.copies(from: old) == [SlotCopy("cdc", .ready)])
                old.run(
                    "COMMIT PREPARED 'two'", "INSERT INTO t VALUES (6)",
                    "SELECT pg_create_logical_replication_slot('lost', 'test_decoding')")
                let hasAll = await new.catchesUp(with: old)
                #expect(hasAll)

                old.run("SELECT pg_switch_wal()")
                let hasEnd = await new.catchesUp(with: old)
                #expect(hasEnd)
                old.server.stop()
                try await new.promote(to: 3)
                new.run("INSERT INTO t VALUES (7)")
                #expect(new.changes() == ["2", "6", "7"])

                // A consumer was behind: the former primary goes on with its slot as the copy, and keeps none that the new one lacks.
                try await new.perform(.ensureSlots(keep: [old.name.slotName], drop: []))
                var returning = old.settings(following: new)
                returning.carriesSlots = true
                try await old.perform(.prepareStandby(returning))
                try await old.start()
                let isBack = await Eventually.holds { await old.copies(from: new) == [SlotCopy("cdc", .ready)] }
                #expect(isBack)
                #expect(
                    old.server.query("SELECT string_agg(slot_name, ',') FROM pg_replication_slots WHERE slot_type = 'logical'") == "cdc")
                try await new.perform(.keepSlots([PermanentSlot("cdc"), PermanentSlot("kept:postgres:test_decoding")].compactMap { $0 }))
                #expect(new.server.query("SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical'") == "2")
            }
        }
    }

    @Test func `a former primary keeps its slot over its own promotions, but not over WAL of another primary (AG26)`() async {
        await #expect(processExitsWith: .success) {
            for restarts in [false, true] {
                try await withNodes("node-1", "node-2", adjust: { $0.commandLineSettings["wal_level"] = "logical" }) { nodes in
                    let (old, new) = (nodes[0], nodes[1])
                    try await old.bootstrap()
                    old.run("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
                    old.run("COPY (SELECT 1) TO '\(old.input.dataDirectory)/pg_replslot/stray-file'")
                    try await old.restart(following: nil)
                    #expect(try await old.dropUnreadySlots() == "cdc")
                    try await old.promote(to: 3)
                    try await new.join(old)
                    try await old.restart(following: nil)
                    #expect(try await old.dropUnreadySlots() == "cdc")

                    try await new.promote(to: 4)
                    try await new.perform(.ensureSlots(keep: [old.name.slotName], drop: []))
                    new.run("CREATE TABLE t (x int)")
                    if restarts {
                        try await old.restart(following: new)
                    } else {
                        try await old.perform(.applySettings(old.settings(following: new)))
                    }
                    let hasWAL = await old.catchesUp(with: new)
                    #expect(hasWAL)
                    #expect(try await old.dropUnreadySlots() == "none")
                }
            }
        }
    }
}

extension TestNode {
    fileprivate func restart(following upstream: TestNode?) async throws {
        server.stop()
        try await perform(.prepareStandby(settings(following: upstream)))
        try await start()
    }

    /// As before a promotion. Returns the logical slots that are left.
    fileprivate func dropUnreadySlots() async throws -> String? {
        try await perform(.dropCopies([]))
        return server.query("SELECT coalesce(string_agg(slot_name, ','), 'none') FROM pg_replication_slots WHERE slot_type = 'logical'")
    }

    fileprivate func run(_ statements: String...) {
        for statement in statements { #expect(server.query(statement) != nil, "\(statement)") }
    }

    /// How the logical slots of `primary` stand here after a look at them; nil when that failed.
    fileprivate func copies(from primary: TestNode) async -> [SlotCopy]? {
        let outcome = await adapter.perform(.carrySlots(from: primary.endpoint, coveredBy: name.slotName))
        guard case .carried(let copies) = outcome else { return nil }
        return copies.map { SlotCopy($0.name, $0.state) }
    }

    /// The rows that the consumer of the slot gets next.
    fileprivate func changes() -> [String] {
        let changes = "pg_logical_slot_get_changes('cdc', NULL, NULL)"
        let text = server.query("SELECT string_agg(substring(data FROM '[0-9]+$'), ',') FROM \(changes) WHERE data LIKE 'table%'")
        return (text ?? "").split(separator: ",").map(String.init)
    }
}
