import ClusterModel

/// `--at`: when a planned change begins, and in which zone that was said.
package struct PlannedTime: Sendable, Hashable {
    package var milliseconds: Int64
    package var zoneMinutes: Int

    /// Limit: a longer wait is a slip.
    private static let latest: Int64 = 366 * 86_400_000

    /// A time with its zone, or `+2h`. Whoever knows in which zone a person lives adds it before (`LocalTime` of the command line).
    ///
    /// - Parameter now: RFC 3339.
    package init(_ text: String, now: String) throws(BastionError) {
        let present = Int64((WallTime.seconds(of: now) ?? 0) * 1000)
        if text.hasPrefix("+"), let wait = DurationValue(text.dropFirst()) {
            (milliseconds, zoneMinutes) = (present + wait.duration.inMilliseconds, 0)
        } else if let moment = WallTime.moment(text) {
            guard let zone = moment.zoneMinutes else {
                throw PlannedTime.refusal("\"\(text.prefix(64))\" has no zone", "write 2026-02-17T03:00+01:00, 2026-02-17T02:00Z or +2h")
            }
            (milliseconds, zoneMinutes) = (moment.milliseconds, Int(zone))
        } else {
            throw PlannedTime.refusal("\"\(text.prefix(64))\" is not a time", "write 2026-02-17T03:00+01:00, 2026-02-17T02:00Z or +2h")
        }
        let said = PlannedChange.text(milliseconds, zoneMinutes: zoneMinutes)
        guard milliseconds >= present else { throw PlannedTime.refusal("\(said) is in the past", "give a future time, or `+2h`") }
        guard milliseconds - present <= PlannedTime.latest else { throw PlannedTime.refusal("\(said) is more than a year away", nil) }
    }

    private static func refusal(_ message: String, _ hint: String?) -> BastionError {
        BastionError(.invalidRequest, "field \"at\": \(message)", hint: hint)
    }
}

extension ParameterDefinition {
    static let beginsAt = ParameterDefinition(
        name: "at", kind: .text, help: "schedule it: `2026-02-17 03:00` in local time, with a zone, or `+2h`",
        example: "+2h", limits: ParameterLimits(longest: 64, form: "^\\+[1-9][0-9]?[mh]$"))
}
