import ClusterModel
import Glibc

/// Times as a person means them who names no zone: by the clock on the wall.
package struct LocalTime: Sendable {
    /// Seconds east of UTC, at a second since 1970.
    package var offset: @Sendable (Int64) -> Int64
    package init(offset: @escaping @Sendable (Int64) -> Int64) { self.offset = offset }

    /// The zone of this machine, or of `TZ`.
    package static let ofThisMachine = LocalTime { second in
        var (instant, parts) = (time_t(second), tm())
        localtime_r(&instant, &parts)
        return Int64(parts.tm_gmtoff)
    }

    /// `text` with the zone that it has here; whatever has one, or is no time, stays as it is.
    ///
    /// - Throws: `usage` for a time that the clocks show twice, or not at all.
    package func addingZone(to text: String) throws(BastionError) -> String {
        guard let moment = WallTime.moment(text), moment.zoneMinutes == nil else { return text }
        let shown = moment.milliseconds / 1000
        // Clocks are put forward or back at most once in two days.
        let found = Set([shown - offset(shown - 86_400), shown - offset(shown + 86_400)]).filter { $0 + offset($0) == shown }.sorted()
        guard let only = found.first else {
            throw BastionError(.usage, "\(text) is skipped by daylight saving time. Give another time, or add a time zone.")
        }
        guard found.count == 1 else {
            let readings = found.map(written).joined(separator: " or ")
            throw BastionError(.usage, "\(text) is ambiguous because of daylight saving time. Write \(readings).")
        }
        return written(only)
    }

    /// `2026-02-17T03:00:00+01:00`
    private func written(_ second: Int64) -> String {
        let east = offset(second)
        return WallTime.text(milliseconds: (second + east) * 1000).prefix(19) + WallTime.zone(minutes: Int(east / 60))
    }
}

extension ClientPart {
    /// `--at` of planned changes: only this machine knows in which zone its user thinks.
    private static func planned(_ operation: String) -> ClientPart {
        ClientPart(
            operation: operation,
            prepare: { input, _ throws(BastionError) in
                guard let at = input["at"]?.string, let members = input.members else { return input }
                let meant = try LocalTime.ofThisMachine.addingZone(to: at)
                return .object(members.map { $0.name == "at" ? JSONValue.Member(name: "at", value: .string(meant)) : $0 })
            })
    }

    package static let switchover = planned("switchover")
    package static let restart = planned("node.restart")
}
