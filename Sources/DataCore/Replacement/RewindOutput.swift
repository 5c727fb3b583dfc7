/// What the output of `pg_rewind --progress` proves about a run that failed.
///
/// - Source: PostgreSQL source, `pg_rewind.c`, `main`: the size is printed before its "point of no return", and progress after it.
package struct RewindOutput: Sendable, Hashable {
    private var hasBegunWriting: Bool = false
    private var hasReportedError: Bool = false
    /// It could not reach the source, or lost it.
    package private(set) var hasLostConnection: Bool = false

    package init() {}

    /// A program that was killed reports no error, and proves nothing.
    package var failedWithoutWriting: Bool { hasReportedError && !hasBegunWriting }

    package mutating func read(line: String) {
        if line.contains("need to copy ") || line.contains(" kB (") { hasBegunWriting = true }
        guard line.hasPrefix("pg_rewind: error: ") || line.hasPrefix("pg_rewind: fatal: ") else { return }
        hasReportedError = true
        if ["connect", "could not receive data from server"].contains(where: { line.contains($0) }) { hasLostConnection = true }
    }

    /// From `pg_rewind: need to copy 52 MB (total source directory size is 73 MB)`.
    package static func neededMegabytes(line: String) -> UInt64? {
        guard let range = line.firstRange(of: "need to copy ") else { return nil }
        return UInt64(line[range.upperBound...].prefix { $0.isNumber })
    }
}
