import DataCore
import RaftCore
import Testing

@Suite struct ReseedPlanTests {
    /// A mount point that has room for the copy only without its current data.
    private var tight: ReseedFacts {
        var facts = ReseedFacts(node: "node3", dataDirectory: "/data", now: 100)
        facts.isMountPoint = true
        facts.copyBytes = 300
        facts.fileSystems = [.init(path: "/data", freeBytes: 100, copyBytes: 300, currentBytes: 300)]
        return facts
    }

    private func refusal(_ facts: ReseedFacts) -> ReseedPlan.Refusal? {
        do { _ = try ReseedPlan(facts: facts) } catch { return error }
        return nil
    }

    @Test func `only keep-old 0 deletes the current data, and only if the copy can begin`() throws {
        var facts = tight
        #expect(refusal(facts)?.hint.contains("node reinit node3 --keep-old 0") == true)
        facts.keepOldSeconds = 0
        #expect(try ReseedPlan(facts: facts).steps == [.deleteCurrentData, .copy(methods: ["basebackup"]), .installCopy])
        facts.sourceError = "connection refused"
        #expect(refusal(facts)?.cause == .sourceUnavailable)
        facts.methods = [.init(name: "nas", missingProgram: "/bin/copy")]
        #expect(refusal(facts)?.message == "could not find \"/bin/copy\", the program of method \"nas\"")
    }

    @Test func `free space on the WAL disk does not make up for a full tablespace`() {
        var facts = tight
        facts.fileSystems = [.init(path: "/wal", freeBytes: .max), .init(path: "/space", freeBytes: 10, copyBytes: 20)]
        #expect(refusal(facts)?.message == "could not clone: not enough free space in \"/space\"")
    }

    @Test func `a copy of unknown distribution is tried if it may fit, and deletes only if it must fit`() throws {
        var facts = tight
        facts.keepOldSeconds = 0
        facts.fileSystems = [.init(path: "/data", freeBytes: 10, currentBytes: 100), .init(path: "/other", freeBytes: 250)]
        #expect(refusal(facts)?.cause == .noSpace)
        facts.fileSystems[1].hasTablespaceOfUnknownSize = true
        #expect(refusal(facts)?.cause == .noSpace)
        facts.fileSystems[1].freeBytes = 400
        #expect(try !ReseedPlan(facts: facts).deletesData)
        facts.fileSystems[1].hasTablespaceOfUnknownSize = false
        facts.fileSystems[0].currentBytes = 400
        #expect(try ReseedPlan(facts: facts).steps.first == .deleteCurrentData)
    }

    @Test func `a method is passed over only for one that can run`() {
        let (a, b) = (ReseedFacts.Method(name: "a"), ReseedFacts.Method(name: "b"))
        let absent = ReseedFacts.Method(name: "c", missingProgram: "c")
        #expect(ReseedFacts.Method.toTry([a, b], afterFailureOf: "a") == [b])
        #expect(ReseedFacts.Method.toTry([a, b], afterFailureOf: nil) == [a, b])
        #expect(ReseedFacts.Method.toTry([a, absent], afterFailureOf: "a") == [a, absent])
    }

    @Test(arguments: 1...5) func `a plan frees enough, deletes no more, and spares retained data`(seed: Int) throws {
        var random = SeededGenerator(seed: UInt64(seed))
        func number(_ most: UInt64) -> UInt64 { UInt64.random(in: 0...most, using: &random) }
        var deletingPlans = 0
        for _ in 0..<400 {
            var facts = tight
            let paths = ["/data", "/space"].prefix(1 + Int(number(1)))
            facts.isMountPoint = number(3) > 0
            facts.keepOldSeconds = [nil, 0, 0, 60][Int(number(3))]
            facts.fileSystems = paths.map { .init(path: $0, freeBytes: number(100), copyBytes: number(150), currentBytes: number(150)) }
            let total = facts.fileSystems.reduce(number(20)) { $0 + $1.copyBytes }
            facts.copyBytes = total
            facts.quarantined = (0..<number(3)).map { index in
                let data = OldData(path: "old\(index)", replacedAt: 0, keepUntil: [nil, 99, 101][Int(number(2))])
                return .init(data: data, bytes: Dictionary(uniqueKeysWithValues: paths.map { ($0, number(60)) }))
            }
            func fits(without old: [ReseedFacts.Quarantined], current: Bool) -> Bool {
                let free: [UInt64] = facts.fileSystems.map { disk in
                    old.reduce(disk.freeBytes + (current ? disk.currentBytes : 0)) { $0 + $1.bytes[disk.path, default: 0] }
                }
                let others: [UInt64] = facts.fileSystems.dropFirst().map(\.copyBytes)
                let charged: [UInt64] = [total - others.reduce(0, +)] + others
                return zip(free, charged).allSatisfy { $0 >= $1 * 21 / 20 }
            }
            let expendable = facts.quarantined.filter { $0.data.keepUntil != 101 }
            let mayDelete = facts.isMountPoint && facts.keepOldSeconds == 0
            #expect((refusal(facts) == nil) == fits(without: mayDelete ? expendable : [], current: mayDelete))
            guard refusal(facts) == nil else { continue }
            let plan = try ReseedPlan(facts: facts)
            let deleted = facts.quarantined.filter { plan.steps.contains(.deleteOldData(path: $0.data.path)) }
            let deletesCurrent = plan.steps.contains(.deleteCurrentData)
            #expect(fits(without: deleted, current: deletesCurrent) && deleted.allSatisfy(expendable.contains))
            #expect(plan.deletesData == !fits(without: [], current: false))
            #expect(deletesCurrent == !fits(without: expendable, current: false))
            #expect(deleted.isEmpty || !fits(without: deleted.dropLast(), current: false))
            #expect(plan.steps.contains(.quarantineCurrentData(keepSeconds: facts.keepOldSeconds)) != deletesCurrent)
            #expect(plan.steps.last == .installCopy && plan.lines.count == plan.steps.count)
            if plan.deletesData { deletingPlans += 1 }
        }
        #expect(deletingPlans > 20)
    }
}
