/// What a new cluster's data are made from instead of `initdb` (`postgresql.bootstrap`).
package struct RestorePlan: Sendable, Hashable {
    package var method: CopyMethod
    /// The backup's name in its repository; nil: the one that the method chooses.
    package var backup: String?
    package var target = RecoveryTarget.latest
    /// `latest`, `current` or a number, as PostgreSQL's `recovery_target_timeline`.
    package var timeline = "latest"
    /// Whether what happened exactly at the target is part of it.
    package var isInclusive = true

    package init(method: CopyMethod) { self.method = method }
}

/// Up to where WAL is replayed.
package enum RecoveryTarget: Sendable, Hashable {
    /// Everything that the archive has.
    case latest
    /// No further than the backup needs to be consistent.
    case immediate
    /// In a form that PostgreSQL and its tools read alike: `2026-02-17 02:00:00.25+00`.
    case time(String)
    case name(String)
    case lsn(LSN)
    case xid(UInt64)

    /// `latest`, `immediate`, `time=…`, `name=…`, `lsn=…`, `xid=…`; a time without a zone is UTC.
    package init?(_ text: String) {
        if text == "latest" {
            self = .latest
        } else if text == "immediate" {
            self = .immediate
        } else {
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, let target = RecoveryTarget(parts[0], parts[1]) else { return nil }
            self = target
        }
    }

    private init?(_ kind: String, _ value: String) {
        switch kind {
        case "time":
            guard let milliseconds = WallTime(parsing: value)?.milliseconds else { return nil }
            // Finer than a thousandth, a commit may lie on either side.
            let fraction = value.firstIndex { $0 == "." || $0 == "," }.map { value[value.index(after: $0)...].prefix { $0.isNumber } } ?? ""
            let second = WallTime.text(milliseconds: milliseconds).prefix(19).split(separator: "T").joined(separator: " ")
            self = .time(second + (fraction.isEmpty ? "" : "." + fraction) + "+00")
        case "name":
            // Limit: that of `pg_create_restore_point`.
            guard value.utf8.count < 64 else { return nil }
            self = .name(value)
        case "lsn":
            guard let lsn = LSN(value) else { return nil }
            self = .lsn(lsn)
        case "xid":
            guard let xid = UInt64(value), xid >= 3 else { return nil }
            self = .xid(xid)
        default: return nil
        }
    }

    /// `time`, `lsn`, …; nil for what needs no target.
    package var type: String? {
        switch self {
        case .latest: nil
        case .immediate: "immediate"
        case .time: "time"
        case .name: "name"
        case .lsn: "lsn"
        case .xid: "xid"
        }
    }

    package var value: String? {
        switch self {
        case .latest, .immediate: nil
        case .time(let text), .name(let text): text
        case .lsn(let lsn): "\(lsn)"
        case .xid(let xid): "\(xid)"
        }
    }

    /// PostgreSQL's setting and its value.
    package var setting: (name: String, value: String)? {
        guard let type else { return nil }
        return self == .immediate ? ("recovery_target", "immediate") : ("recovery_target_" + type, value ?? "")
    }

    /// As the configuration file has it.
    package var text: String { type.map { type in value.map { "\(type)=\($0)" } ?? type } ?? "latest" }
}
