import ClusterModel
import Glibc
import Host

/// What a record of WAL begins with.
///
/// - Source: PostgreSQL's `xlogrecord.h`: length, transaction, previous record, flags, resource manager. Records begin at multiples of 8
///   bytes, so the length is never split between pages.
enum WALRecordHead {
    /// The length of the shutdown checkpoint that begins at `offset` of a segment; nil when something else is there.
    static func length(at offset: UInt64, in path: String) -> UInt64? {
        guard let head = OpenFile(path)?.read(count: 18, at: Int(offset)), head.count == 18 else { return nil }
        let length = head.withUnsafeBytes { $0.loadUnaligned(as: UInt32.self) }
        // Resource manager 0 (XLOG), operation 0 (shutdown checkpoint); the low flags belong to nobody.
        return head[17] == 0 && head[16] & 0xF0 == 0 && (24...1024).contains(length) ? UInt64(length) : nil
    }
}

/// Arithmetic of WAL positions.
///
/// - Source: PostgreSQL's `xlog_internal.h`: pages of 8 KiB begin with a header, the first of a segment with a longer one.
enum WALAddress {
    static let page: UInt64 = 8192
    /// Records begin at multiples of it.
    static let alignment: UInt64 = 8
    static let shortHeader: UInt64 = 24
    static let longHeader: UInt64 = 40

    /// Where a record of `length` bytes that begins at `start` ends, as PostgreSQL counts it.
    static func end(ofRecordAt start: LSN, length: UInt64, segmentBytes: UInt64) -> LSN {
        var position = start.rawValue
        var left = length
        while true {
            let part = min(left, page - position % page)
            position += part
            left -= part
            if left == 0 { break }
            position += position % segmentBytes == 0 ? longHeader : shortHeader
        }
        return LSN((position + alignment - 1) / alignment * alignment)
    }
}
