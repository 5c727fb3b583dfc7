/// D48: a clone or rewind that has passed its point of no return, and whose server has not streamed since.
package enum UnfinishedJob: String, Sendable, Codable, Hashable, CustomStringConvertible {
    case clone
    case rewind
    case cloneComplete = "clone-complete"
    case rewindComplete = "rewind-complete"
    /// The job's journal cannot be read, which counts as an interrupted job.
    case unreadable

    /// The new data is in place. Otherwise the data directory must not be started.
    package var isComplete: Bool { self == .cloneComplete || self == .rewindComplete }

    package var description: String { rawValue }
}
