import ClusterModel

/// D59: whether a restore with stock tools ends on the primary's timeline.
enum ArchiveTimelineCheck {
    static let check: DiagnosisCheck = DiagnosisCheck(
        "postgres", "archive_timelines", .error, topics: [.postgres], asks: "recovery from the WAL archive reaches the primary's timeline",
        hint: "`pgbastion archive repair` fills gaps; after `pgbastion switchover`, the cluster is on a timeline above the foreign ones",
        verdict)

    private static func verdict(of subject: DiagnosisSubject) -> DiagnosisVerdict {
        guard let found = subject.diagnosis?.postgres?.timelines else { return .skipped("no running server archives WAL here") }
        guard subject.view?.primary?.timeline == found.timeline else { return .skipped("this server is not on the primary's timeline") }
        var problems: [String] = []
        if let lowest = found.gaps.min() {
            problems.append("\(found.gaps.count) history files are missing, so recovery stops before timeline \(lowest)")
        }
        if let highest = found.foreign.max() {
            problems.append("another server has archived timeline \(highest), which recovery follows instead of the cluster's")
        }
        guard problems.isEmpty else { return .fail(problems.joined(separator: "; ")) }
        guard let error = found.error else { return .ok("timeline \(found.timeline) is the latest") }
        return found.skipsNumbers ? .fail("could not check: \(error)") : .skipped("could not check: \(error)")
    }
}
