import ClusterModel

/// Why a command was proposed, where a later decision depends on it.
///
/// Below `FeatureLevel.recordedCauses` a log must replay to the same state as in version 1.1.0, which has no such fields. Only then
/// is the cause looked up in the decision records, as that version does.
extension ClusterState {
    /// DE3, DE4: this failover replaces a primary whose server or disk hangs.
    func wasStartedForFault(_ operation: OperationRecord) -> Bool {
        operation.replacesFaultyPrimary
            ?? Self.isFault(rules: decisions.last { $0.operationID == operation.id && $0.kind == "operation.started" }?.rules ?? [])
    }

    /// RA10: the last node that was removed is about to rejoin.
    var isReplacingNode: Bool {
        lastRemovalWasRejoin ?? Self.isRejoin(rules: decisions.last { $0.kind == "node.removed" }?.rules ?? [])
    }

    /// After the command was carried out.
    mutating func recordCause(of entry: ClusterEntry) {
        guard featureLevel >= FeatureLevel.recordedCauses else { return }
        switch entry.command {
        case .startOperation: operation?.replacesFaultyPrimary = Self.isFault(rules: entry.rules)
        case .removeNode: lastRemovalWasRejoin = Self.isRejoin(rules: entry.rules)
        default: break
        }
    }

    private static func isFault(rules: [String]) -> Bool { rules.contains("DE3") || rules.contains("DE4") }
    private static func isRejoin(rules: [String]) -> Bool { rules.contains("RA10") }
}
