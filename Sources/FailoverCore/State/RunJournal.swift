import ClusterModel

/// The replicated journal of a run that may still be continued. The state machine does not interpret its lines.
package struct RunJournal: Sendable, Codable, Hashable {
    package var runID: String
    package var lines: [String]

    /// The statuses of `RunSummary` after which nothing can be resumed, retried or rolled back.
    static let closedStatuses: Set<String> = ["succeeded", "rolled_back", "rollback_failed", "aborted"]
}

extension ClusterState {
    package func journal(ofRun id: String) -> [String] { journals?.first { $0.runID == id }?.lines ?? [] }

    /// Only the present holder of the run's lock writes. A repeated chunk changes nothing; a different one replaces the tail.
    mutating func appendJournal(_ chunk: JournalChunk) throws(Rejection) {
        guard let lock = lock(ofRun: chunk.runID) else {
            let status: String = runs?.last { $0.id == chunk.runID }?.status ?? ""
            if RunJournal.closedStatuses.contains(status) { throw Rejection("locked", "run \(chunk.runID) has ended elsewhere: \(status)") }
            throw Rejection("lock.held", "run \(chunk.runID) has no lock")
        }
        guard chunk.fencing >= lock.fencing else { throw Rejection("locked", "run \(chunk.runID) was taken over by \(lock.holder)") }
        let known: [String] = journal(ofRun: chunk.runID)
        guard (0...known.count).contains(chunk.offset) else {
            throw Rejection("journal.contiguous", "the journal of run \(chunk.runID) has only \(known.count) lines")
        }
        guard !known[chunk.offset...].starts(with: chunk.lines) else { return }
        let lines: [String] = known[..<chunk.offset] + chunk.lines
        guard lines.reduce(0, { $0 + $1.utf8.count }) <= Caps.journalBytes else {
            throw Rejection("journal.size", "the journal of run \(chunk.runID) exceeds \(Caps.journalBytes >> 10) KiB")
        }
        var others: [RunJournal] = (journals ?? []).filter { $0.runID != chunk.runID }
        // There are no more locks than journals, so one of the others has no lock.
        if others.count >= Caps.journals, let oldest = others.firstIndex(where: { self.lock(ofRun: $0.runID) == nil }) {
            others.remove(at: oldest)
        }
        journals = others + [RunJournal(runID: chunk.runID, lines: lines)]
    }

    mutating func deleteJournal(ifClosed run: RunSummary) {
        guard RunJournal.closedStatuses.contains(run.status), let kept = journals?.filter({ $0.runID != run.id }) else { return }
        journals = kept.isEmpty ? nil : kept
    }
}
