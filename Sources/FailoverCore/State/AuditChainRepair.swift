import ClusterModel

/// A backup redacts the audit log's text but keeps its hashes, so a restored log would look tampered with.
enum AuditChainRepair {
    /// A stored sentence that the redactor mistakes for a secret and its value.
    static let membersProven: String = "every member has proven the cluster's secret: nobody is let in without it from now on"

    /// Hashes change only from the first line that really lost a secret. A chain that is broken in any other way stays broken.
    static func repaired(_ records: [DecisionRecord]) -> [DecisionRecord] {
        var result: [DecisionRecord] = []
        for (position, stored) in records.enumerated() {
            var record = stored
            if record.kind == "members.proven", isRedacted(record) { record.text = membersProven }
            let isLinked = position == 0 || record.previous == records[position - 1].hash
            guard isLinked, record.hash == record.expectedHash || isRedacted(record) else { return result + records[position...] }
            record.previous = result.last?.hash ?? record.previous
            record.hash = record.expectedHash
            result.append(record)
        }
        return result
    }

    private static func isRedacted(_ record: DecisionRecord) -> Bool {
        ([record.text, record.actor, record.reason ?? ""] + record.candidates.map(\.reason)).contains { $0.contains(Redactor.mark) }
    }
}
