/// A file of `pg_wal`: 8 digits of timeline, 16 of segment number.
package struct WALSegment: Sendable, Hashable, Comparable {
    package var timeline: TimelineID
    package var number: UInt64

    package init(timeline: TimelineID, number: UInt64) { (self.timeline, self.number) = (timeline, number) }

    /// The file from which a recovery to `target` reads this segment. The one with a switch point belongs to the later timeline.
    package init(number: UInt64, towards target: TimelineID, history: [TimelineSwitch], segmentBytes: UInt64) {
        self.init(timeline: history.first { number < $0.switchPoint.rawValue / segmentBytes }?.timeline ?? target, number: number)
    }

    /// From the three parts of its name.
    package init(timeline: TimelineID, high: UInt32, low: UInt32, segmentBytes: UInt64) {
        self.init(timeline: timeline, number: UInt64(high) * Self.countPerHigh(segmentBytes) + UInt64(low))
    }

    /// nil when `name` is not that of a segment.
    package init?(name: String, segmentBytes: UInt64) {
        guard name.utf8.count == 24, let timeline = UInt32(name.prefix(8), radix: 16),
            let high = UInt32(name.dropFirst(8).prefix(8), radix: 16), let low = UInt32(name.suffix(8), radix: 16)
        else { return nil }
        self.init(timeline: TimelineID(timeline), high: high, low: low, segmentBytes: segmentBytes)
    }

    /// The second and third part of its name. Like the WAL position, `high` wraps around.
    package func parts(segmentBytes: UInt64) -> (high: UInt32, low: UInt32) {
        let (high, low): (UInt64, UInt64) = number.quotientAndRemainder(dividingBy: Self.countPerHigh(segmentBytes))
        return (UInt32(truncatingIfNeeded: high), UInt32(low))
    }

    package func name(segmentBytes: UInt64) -> String {
        let (high, low): (UInt32, UInt32) = parts(segmentBytes: segmentBytes)
        return [timeline.rawValue, high, low].map(Self.hex).joined()
    }

    package static func < (a: WALSegment, b: WALSegment) -> Bool { (a.timeline, a.number) < (b.timeline, b.number) }

    package static func hex(_ value: UInt32) -> String {
        let digits: String = String(value, radix: 16, uppercase: true)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }

    private static func countPerHigh(_ segmentBytes: UInt64) -> UInt64 { 0x1_0000_0000 / segmentBytes }
}
