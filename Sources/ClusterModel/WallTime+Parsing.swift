extension WallTime {
    /// A time as people type it and as other programs print it: `2026-02-17T02:00:00Z`, `2026-02-17T03:00:00+01:00` (`date -Is`),
    /// `2026-02-17 02:00`, `2026-02-17`. Without a zone it is UTC. Nil for a time that no clock shows.
    package init?(parsing text: String) {
        guard let moment = WallTime.moment(text) else { return nil }
        self.init(milliseconds: moment.milliseconds)
    }

    /// Nil for anything but the exact form that `description` writes.
    package init?(_ text: String) {
        self.init(parsing: text)
        guard description == text else { return nil }
    }

    /// Seconds since 1970; nil when `text` is not `YYYY-MM-DDTHH:MM:SS[.fraction]Z`, as the cluster view carries it.
    package static func seconds(of text: String) -> Double? {
        guard text.hasSuffix("Z"), text.utf8.count >= 20 else { return nil }
        return moment(text).map { Double($0.milliseconds) / 1000 }
    }

    /// Seconds from `earlier` to `later`; nil when one of them is not a time.
    package static func seconds(from earlier: String, to later: String) -> Double? {
        guard let start = seconds(of: earlier), let end = seconds(of: later) else { return nil }
        return end - start
    }

    /// `text` moved by whole seconds; nil when it is not a time.
    package static func adding(_ delta: Double, to text: String) -> String? {
        guard let start = seconds(of: text), delta.isFinite, abs(delta) < 1e11 else { return nil }
        return WallTime(seconds: Int64((start + delta).rounded(.down))).description
    }

    /// What `init(parsing:)` reads, with the zone in minutes east of UTC; without one the zone is nil and the time that of UTC.
    package static func moment(_ text: String) -> (milliseconds: Int64, zoneMinutes: Int64?)? {
        var reader = Reader(rest: Array(text.utf8)[...])
        guard let year = reader.number(4), reader.take("-"), let month = reader.number(2), reader.take("-"), let day = reader.number(2),
            (1...12).contains(month), (1...days(of: month, in: year)).contains(day)
        else { return nil }
        let midnight = daysSince1970(year: year, month: month, day: day) * 86_400_000
        if reader.rest.isEmpty { return (midnight, nil) }
        guard reader.take("T") || reader.take("t") || reader.take(" "), let hour = reader.number(2), reader.take(":"),
            let minute = reader.number(2), hour < 24, minute < 60
        else { return nil }
        var clock = (hour * 60 + minute) * 60_000
        if reader.take(":") {
            guard let second = reader.number(2), second <= 60 else { return nil }
            clock += second * 1000
            if reader.take(".") || reader.take(",") {
                guard let fraction = reader.thousandths() else { return nil }
                clock += fraction
            }
        }
        let hasZone = !reader.rest.isEmpty
        guard let zone = reader.zone(), reader.rest.isEmpty else { return nil }
        return (midnight + clock - zone * 60_000, hasZone ? zone : nil)
    }

    private struct Reader {
        var rest: ArraySlice<UInt8>

        mutating func take(_ character: Unicode.Scalar) -> Bool {
            guard rest.first == UInt8(ascii: character) else { return false }
            rest = rest.dropFirst()
            return true
        }

        /// A number of exactly so many digits.
        mutating func number(_ digits: Int) -> Int64? {
            let taken = rest.prefix(digits)
            guard taken.count == digits, taken.allSatisfy({ (48...57).contains($0) }) else { return nil }
            rest = rest.dropFirst(digits)
            return taken.reduce(0) { $0 * 10 + Int64($1 - 48) }
        }

        /// Of a second; what is finer is left out.
        mutating func thousandths() -> Int64? {
            let digits = rest.prefix { (48...57).contains($0) }
            guard !digits.isEmpty else { return nil }
            rest = rest.dropFirst(digits.count)
            return (digits.prefix(3) + [48, 48, 48]).prefix(3).reduce(0) { $0 * 10 + Int64($1 - 48) }
        }

        /// Minutes east of UTC: `Z`, `+01:00`, `-0330`, `+01`, or nothing.
        mutating func zone() -> Int64? {
            if rest.isEmpty || take("Z") || take("z") { return 0 }
            let isWest = rest.first == UInt8(ascii: "-")
            guard take("+") || take("-"), let hours = number(2), hours < 24 else { return nil }
            var minutes = hours * 60
            if take(":") || !rest.isEmpty {
                guard let part = number(2), part < 60 else { return nil }
                minutes += part
            }
            return isWest ? -minutes : minutes
        }
    }

    private static func days(of month: Int64, in year: Int64) -> Int64 {
        switch month {
        case 2: year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }

    /// - Source: Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms", days_from_civil.
    private static func daysSince1970(year: Int64, month: Int64, day: Int64) -> Int64 {
        let year = month <= 2 ? year - 1 : year
        let era = (year >= 0 ? year : year - 399) / 400
        let yearOfEra = year - era * 400
        let dayOfYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1
        return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear - 719_468
    }
}
