import ClusterModel

extension OperationRecord {
    package var facts: ClusterFacts.Operation {
        ClusterFacts.Operation(id: id, kind: kind.rawValue, phase: phase.rawValue, from: from, to: to, isAutomatic: isAutomatic)
    }
}
