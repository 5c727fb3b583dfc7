import ClusterModel

/// RFC 3339 times in UTC as the cluster view carries them.
package enum Timestamp {
    /// The years 1 to 9999, which RFC 3339 can express, in seconds since 1970.
    package static let secondsRange: ClosedRange<Int64> = -62_135_596_800...253_402_300_799

    /// Seconds since 1970; nil when `text` is not `YYYY-MM-DDTHH:MM:SS[.fraction]Z`.
    package static func seconds(_ text: String) -> Double? {
        guard text.hasSuffix("Z"), text.utf8.count >= 20 else { return nil }
        return TypedTime.milliseconds(text).map { Double($0) / 1000 }
    }

    /// Seconds from `earlier` to `later`; nil when one of them is not a time.
    package static func seconds(from earlier: String, to later: String) -> Double? {
        guard let a = seconds(earlier), let b = seconds(later) else { return nil }
        return b - a
    }

    /// `text` moved by whole seconds; nil when it is not a time.
    package static func adding(_ delta: Double, to text: String) -> String? {
        guard let start = seconds(text), delta.isFinite, abs(delta) < 1e11 else { return nil }
        return WallTime.text(milliseconds: Int64((start + delta).rounded(.down)) * 1000).replacing(".000Z", with: "Z")
    }

    /// `14:00Z` of a time; the text itself when it is not one.
    static func clock(_ text: String) -> String {
        guard let time = text.split(separator: "T").last, time.utf8.count >= 5 else { return text }
        return time.prefix(5) + "Z"
    }
}
