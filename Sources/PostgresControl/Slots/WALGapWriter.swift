import ClusterModel

/// AG26: skips WAL positions on a new primary. The agent decides how many steps are needed.
struct WALGapWriter: Sendable {
    /// Limit: the smallest segment size is 1 MB, and the first switch may end a full segment.
    private static let maximumSwitches: UInt64 = (PostgresAction.walGapStepBytes >> 20) + 2

    let session: SQLSession

    /// Advances WAL by at least `PostgresAction.walGapStepBytes`.
    func extendGap() async throws(BastionError) {
        // Limit: the agent checks its own time limit only between steps.
        let deadline: Deadline = .after(.seconds(2))
        let start: LSN = try await position(after: "")
        for _ in 0..<WALGapWriter.maximumSwitches where !deadline.isOver {
            // A segment without a record is not switched.
            let end: LSN = try await position(after: "SELECT pg_logical_emit_message(false, 'pgbastion', ''); SELECT pg_switch_wal();")
            if end - start >= PostgresAction.walGapStepBytes { return }
        }
        throw BastionError(.failed, "could not leave a gap in WAL", detail: "switching segments did not advance WAL far enough")
    }

    private func position(after statements: String) async throws(BastionError) -> LSN {
        let text: String?
        do {
            text = try await session.run(statements + "SELECT pg_current_wal_flush_lsn()", within: .seconds(2)).last?.value
        } catch {
            throw error.error("could not leave a gap in WAL")
        }
        guard let position = text.flatMap({ LSN($0) }) else { throw BastionError(.failed, "could not read the current WAL position") }
        return position
    }
}
