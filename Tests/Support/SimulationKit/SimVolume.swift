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
    /// The steps that follow the copy.
    private var remainingSteps: ArraySlice<ReseedPlan.Step> = []

    init(_ postgres: SimPostgres, _ disk: SimPlan.Disk) {
        self.postgres = postgres
        capacity = UInt64(disk.copies * Double(SimVolume.dataBytes))
        isMountPoint = disk.isMountPoint
    }

    private var now: Int64 { sim.now / seconds(1) }
    private var usedBytes: UInt64 { UInt64(quarantined.count + (postgres.files.isPresent ? 1 : 0)) * SimVolume.dataBytes }

    /// Plans, and executes the steps before the copy.
    ///
    /// - Returns: Why nothing was done.
    func beginClone(keepOldSeconds: UInt64?, sourceAnswers: Bool) -> String? {
        deleteExpiredData()
        let plan: ReseedPlan
        do { plan = try ReseedPlan(facts: facts(keepOldSeconds: keepOldSeconds, sourceAnswers: sourceAnswers)) } catch {
            if error.cause == .noSpace { sim.mark("no room for a clone") }
            return error.message
        }
        if !sourceAnswers, plan.deletesData { violate("deletes data although its source does not answer") }
        let preparation = plan.steps.prefix { if case .copy = $0 { false } else { true } }
        for step in preparation { execute(step, keepOldSeconds: keepOldSeconds) }
        remainingSteps = plan.steps.dropFirst(preparation.count + 1)
        if usedBytes + SimVolume.dataBytes > capacity { violate("begins a copy that does not fit") }
        return nil
    }

    /// The copy is complete, and is about to replace the files.
    func finishClone(keepOldSeconds: UInt64?) {
        for step in remainingSteps { execute(step, keepOldSeconds: keepOldSeconds) }
        sim.after(seconds(1), on: postgres.machine.daemon.process) { [self] in deleteExpiredData() }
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

    private func execute(_ step: ReseedPlan.Step, keepOldSeconds: UInt64?) {
        sim.tell("\(postgres.machine.name) re-seeds: \(step)")
        switch step {
        case .deleteUnfinishedCopy, .copy: break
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
        case .installCopy: if postgres.files.isPresent { violate("overwrites its data") }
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
