import ClusterModel
import DataCore

/// The disk of a data directory, with the old data that clones leave on it. A clone runs the shipped `ReseedPlan`.
///
/// It checks D49 independently of that plan: nothing goes that an operator asked to keep, the current data goes only on request, and a
/// copy that was begun fits.
final class SimVolume {
    static let dataBytes: UInt64 = 1 << 30

    private unowned let postgres: SimPostgres
    private var sim: Simulation { postgres.sim }
    var capacity: UInt64
    private let isMountPoint: Bool
    private var quarantined: [OldData] = []

    init(_ postgres: SimPostgres, _ disk: SimPlan.Disk) {
        self.postgres = postgres
        capacity = UInt64(disk.copies * Double(SimVolume.dataBytes))
        isMountPoint = disk.isMountPoint
    }

    private var now: Int64 { sim.now / seconds(1) }
    private var usedBytes: UInt64 { UInt64(quarantined.count + (postgres.files.isPresent ? 1 : 0)) * SimVolume.dataBytes }

    func plan(keepOldSeconds: UInt64?, sourceAnswers: Bool) throws(ReseedPlan.Refusal) -> ReseedPlan {
        deleteExpiredData()
        do {
            let plan = try ReseedPlan(facts: facts(keepOldSeconds: keepOldSeconds, sourceAnswers: sourceAnswers))
            if !sourceAnswers, plan.deletesData { violate("deletes data although its source does not answer") }
            return plan
        } catch {
            if error.cause == .noSpace { sim.mark("no room for a clone") }
            throw error
        }
    }

    private func facts(keepOldSeconds: UInt64?, sourceAnswers: Bool) -> ReseedFacts {
        let bytes = SimVolume.dataBytes
        var facts = ReseedFacts(node: postgres.machine.name.rawValue, dataDirectory: "data", now: now)
        (facts.hasCurrentData, facts.isMountPoint, facts.keepOldSeconds) = (postgres.files.isPresent, isMountPoint, keepOldSeconds)
        facts.sourceError = sourceAnswers ? nil : "connection refused"
        facts.copyBytes = bytes
        facts.fileSystems = [
            ReseedFacts.FileSystem(
                path: "data", freeBytes: capacity - min(capacity, usedBytes), copyBytes: bytes,
                currentBytes: postgres.files.isPresent ? bytes : 0)
        ]
        facts.quarantined = quarantined.map { ReseedFacts.Quarantined(data: $0, bytes: ["data": bytes]) }
        return facts
    }

    func execute(_ step: ReseedPlan.Step, keepOldSeconds: UInt64?) {
        sim.tell("\(postgres.machine.name) re-seeds: \(step)")
        switch step {
        case .deleteUnfinishedCopy: break
        case .copy: if usedBytes + SimVolume.dataBytes > capacity { violate("begins a copy that does not fit") }
        case .deleteOldData(let path):
            if keepOldSeconds != 0 { violate("deletes old data without --keep-old 0") }
            deleteOldData { $0.path == path }
        case .deleteCurrentData:
            if keepOldSeconds != 0 { violate("deletes its data without --keep-old 0") }
            sim.mark("data deleted to fit")
            postgres.files.isPresent = false
        case .quarantineCurrentData(let keepSeconds):
            if keepSeconds != keepOldSeconds { violate("does not keep its old data as long as it was asked to") }
            quarantined.append(OldData(path: "old-\(sim.now)", replacedAt: now, keepUntil: keepSeconds.map { now + Int64($0) }))
            postgres.files.isPresent = false
        case .installCopy:
            if postgres.files.isPresent { violate("overwrites its data") }
            sim.after(seconds(1), on: postgres.machine.daemon.process) { [self] in deleteExpiredData() }
        }
    }

    private func deleteExpiredData() {
        let policy = OldDataPolicy(now: now)
        let isDiskLow = usedBytes + SimVolume.dataBytes / 2 >= capacity
        deleteOldData { policy.deletionReason(for: $0, defaultRetentionDays: 7, isDiskLow: isDiskLow) != nil }
    }

    private func deleteOldData(where isChosen: (OldData) -> Bool) {
        if quarantined.contains(where: { isChosen($0) && $0.keepUntil ?? now > now }) { violate("deletes data that it was asked to keep") }
        quarantined.removeAll(where: isChosen)
    }

    private func violate(_ what: String) { sim.violate("D49", "\(postgres.machine.name) \(what)") }
}
