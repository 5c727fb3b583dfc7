/// A moment of the wall clock, for people, log lines and backups: no decision of the cluster is made from it.
///
/// It is encoded as its `description`, in whole seconds.
package struct WallTime: Sendable, Hashable, Comparable, TextCoded {
    package static let kindOfText: String = "a time in whole seconds, UTC"
    /// The years 1 to 9999, which RFC 3339 can express, in seconds since 1970.
    package static let secondsRange: ClosedRange<Int64> = -62_135_596_800...253_402_300_799

    /// Milliseconds since 1970-01-01T00:00:00Z.
    package var milliseconds: Int64

    package init(milliseconds: Int64) { self.milliseconds = milliseconds }
    package init(seconds: Int64) { milliseconds = seconds * 1_000 }

    /// Whole seconds since 1970, rounded down.
    package var seconds: Int64 { milliseconds.quotientAndRemainder(floor: 1_000).0 }

    package static func < (a: WallTime, b: WallTime) -> Bool { a.milliseconds < b.milliseconds }

    /// RFC 3339 in whole seconds in UTC: `2026-02-17T02:00:00Z`.
    package var description: String { String(preciseText.dropLast(5)) + "Z" }

    /// `20260217T020000Z`, for names of files and runs.
    package var compact: String { description.filter { $0 != "-" && $0 != ":" } }

    /// `02:00Z`
    package var timeOfDay: String { String(description.dropLast(4).suffix(5)) + "Z" }

    /// The `preciseText` of `milliseconds`.
    package static func text(milliseconds: Int64) -> String { WallTime(milliseconds: milliseconds).preciseText }

    /// RFC 3339 with milliseconds in UTC: `2026-02-17T02:00:00.123Z`.
    package var preciseText: String {
        let (days, rest) = milliseconds.quotientAndRemainder(floor: 86_400_000)
        let (year, month, day) = WallTime.civil(fromDays: days)
        let clock = [(rest / 3_600_000, 2), (rest / 60_000 % 60, 2), (rest / 1_000 % 60, 2)]
            .map { WallTime.padded($0.0, $0.1) }.joined(separator: ":")
        let date = [(year, 4), (month, 2), (day, 2)].map { WallTime.padded($0.0, $0.1) }.joined(separator: "-")
        return "\(date)T\(clock).\(WallTime.padded(rest % 1_000, 3))Z"
    }

    /// `+01:00`
    package static func zone(minutes: Int) -> String {
        (minutes < 0 ? "-" : "+") + padded(Int64(abs(minutes) / 60), 2) + ":" + padded(Int64(abs(minutes) % 60), 2)
    }

    private static func padded(_ number: Int64, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(width - digits.count, 0)) + digits
    }

    /// - Source: Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms", civil_from_days.
    private static func civil(fromDays days: Int64) -> (year: Int64, month: Int64, day: Int64) {
        let (era, dayOfEra) = (days + 719_468).quotientAndRemainder(floor: 146_097)
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let shifted = (5 * dayOfYear + 2) / 153
        let month = shifted < 10 ? shifted + 3 : shifted - 9
        return (yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, dayOfYear - (153 * shifted + 2) / 5 + 1)
    }
}

extension Int64 {
    /// Division that rounds down, so that the remainder is never negative.
    fileprivate func quotientAndRemainder(floor divisor: Int64) -> (Int64, Int64) {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}
