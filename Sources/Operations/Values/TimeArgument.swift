import ClusterModel

/// A time as people give it, or an age such as `2h`.
package enum TimeArgument {
    /// Milliseconds since 1970.
    ///
    /// - Parameter now: RFC 3339; what an age is counted from.
    package static func milliseconds(_ text: String, now: String, field: String) throws(BastionError) -> Int64 {
        if let age = DurationValue(text), let present = WallTime.seconds(of: now) {
            return Int64((present - age.seconds) * 1000)
        }
        if let milliseconds = WallTime(parsing: text)?.milliseconds { return milliseconds }
        throw BastionError(
            .invalidRequest, "field \"\(field)\": \"\(text.prefix(64))\" is not a time",
            hint: "write 2026-02-17T02:00Z or 2026-02-17T03:00+01:00, or an age such as 2h")
    }
}
