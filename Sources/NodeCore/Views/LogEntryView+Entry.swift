import ClusterModel
import FailoverCore
import RaftCore

extension LogEntryView {
    /// Leaves out the entry's values, which may be secret.
    init(_ entry: LogEntry) {
        let kind: String =
            switch entry.kind {
            case .empty: "empty"
            case .membership: "membership"
            case .command: "command"
            }
        self.init(index: entry.index.rawValue, term: entry.term.rawValue, kind: kind, bytes: entry.payload.count)
        guard entry.kind == .command else { return }
        do {
            let decoded: ClusterEntry = try StateCodec.decode(ClusterEntry.self, entry.payload)
            command = decoded.command.caseName
            self.actor = decoded.actor
            requestID = decoded.trace
            rules = decoded.rules
            at = WallTime.text(milliseconds: decoded.wallTime)
        } catch {
            command = "unreadable"
        }
    }
}
