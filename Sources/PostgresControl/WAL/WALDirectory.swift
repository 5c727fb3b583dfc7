import ClusterModel
import Glibc

/// The segments of one `pg_wal` that hold WAL of one cluster. Recycled and preallocated files have the name of a segment, but not its header.
///
/// - Source: PostgreSQL's `xlog_internal.h`, `XLogLongPageHeaderData`.
struct WALDirectory: Sendable {
    let path: String
    /// Oldest first.
    let segments: [WALSegment]

    init(dataDirectory: String, control: ControlData) throws(BastionError) {
        let path = dataDirectory + "/pg_wal"
        self.path = path
        segments = try TimelineLookup(directory: path, segmentBytes: control.segmentBytes).segments.sorted().filter { segment in
            let file = open(path + "/" + segment.name(segmentBytes: control.segmentBytes), O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { return false }
            defer { close(file) }
            var header = [UInt64](repeating: 0, count: 4)
            return pread(file, &header, 32, 0) == 32 && header[1] == segment.number * control.segmentBytes
                && header[3] == control.file.systemIdentifier
        }
    }
}
