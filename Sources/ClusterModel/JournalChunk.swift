/// Lines of a run's journal on their way into the replicated state, from which another machine can continue the run.
package struct JournalChunk: Sendable, Codable, Hashable {
    package var runID: String
    /// The fencing number of the writer's lock.
    package var fencing: UInt64
    /// The number of lines before these.
    package var offset: Int
    package var lines: [String]

    /// Limit: bytes in one chunk.
    package static let maximumSize: Int = 96 << 10

    package init(runID: String, fencing: UInt64, offset: Int, lines: [String]) {
        self.runID = runID
        self.fencing = fencing
        self.offset = offset
        self.lines = lines
    }
}
