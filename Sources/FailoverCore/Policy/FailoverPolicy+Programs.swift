import ClusterModel

/// RA20: when entries may be written that programs of the first version cannot read.
extension FailoverPolicy {
    /// Every member says what its program can read; one that is silent may be an older one. Nothing else is less urgent.
    func requirePrograms(_ c: PolicyContext, _ d: inout PolicyDecision) {
        guard let cluster = c.state.cluster, !c.state.knowsPlans, c.state.primary?.phase == .serving, c.state.operation == nil
        else { return }
        let members = c.state.memberNodes
        let lowest = members.map { c.fresh($0.name)?.programLevel ?? FeatureLevel.first }.min() ?? FeatureLevel.first
        let level: UInt32 = min(lowest, FeatureLevel.automatic)
        if level > cluster.programs ?? FeatureLevel.first { d.propose(.requirePrograms(level: level), ["RA20"]) }
    }
}

extension ClusterState {
    /// Commands and fields of `FeatureLevel.plans` may be proposed: every member's program reads them.
    package var knowsPlans: Bool { cluster?.programs ?? FeatureLevel.first >= FeatureLevel.plans }
}
