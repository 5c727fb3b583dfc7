import ClusterModel
import Glibc
import Host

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
            let bytes = OpenFile(path + "/" + segment.name(segmentBytes: control.segmentBytes))?.read(count: 32, at: 0) ?? []
            let header = bytes.withUnsafeBytes { raw in
                (0..<bytes.count / 8).map { raw.loadUnaligned(fromByteOffset: $0 * 8, as: UInt64.self) }
            }
            return header.count == 4 && header[1] == segment.number * control.segmentBytes
                && header[3] == control.file.systemIdentifier
        }
    }
}
