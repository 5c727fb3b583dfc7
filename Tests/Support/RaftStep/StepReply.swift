import ClusterModel
import RaftCore

/// One reply: what happened during the command, and the fields of that command alone.
struct StepReply {
    static let refusal = JSONValue.record(["ok": .bool(false)])

    var messages: [JSONValue] = []
    private(set) var applied: [JSONValue] = []
    private(set) var reads: [JSONValue] = []
    var state: [JSONValue] = []
    /// `accepted`, `index`, `features`, ...
    var own: [String: JSONValue] = [:]

    var json: JSONValue {
        var fields = own
        fields["ok"] = .bool(true)
        fields["msgs"] = .array(messages)
        fields["applied"] = .array(applied)
        fields["reads"] = .array(reads)
        fields["state"] = .array(state)
        return .record(fields)
    }

    mutating func applied(_ entry: LogEntry, on id: Int) {
        applied.append(
            .record([
                "node": .integer(id), "index": .integer(entry.index.number), "term": .integer(entry.term.number),
                "data": entry.data,
            ]))
    }

    mutating func installed(_ snapshot: Snapshot, on id: Int) {
        applied.append(
            .record([
                "node": .integer(id), "index": .integer(snapshot.index.number), "term": .integer(snapshot.term.number),
                "snapshot": .bool(true),
            ]))
    }

    mutating func finished(_ context: JSONValue, at index: LogIndex?, on id: Int) {
        var fields: [String: JSONValue] = ["node": .integer(id), "ctx": context]
        if let index { fields["index"] = .integer(index.number) } else { fields["failed"] = .bool(true) }
        reads.append(.record(fields))
    }
}
