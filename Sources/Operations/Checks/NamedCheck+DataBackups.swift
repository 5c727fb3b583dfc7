import ClusterModel

/// Checks of the table data's backups and of the WAL archive, as the daemons last saw them in pgBackRest's repositories.
extension NamedCheck {
    static let dataBackups: [NamedCheck] = [
        NamedCheck(
            "backup.data_fresh", "each repository has a data backup within the limit, and none has failed since",
            [ParameterDefinition(name: "max_age", kind: .duration, help: "maximum age", defaultText: "192h")]
        ) { asked in
            if let problem = asked.state.string("backup.data_problem") {
                return asked.state.fail("backup.data_problem", problem, expected: "be absent")
            }
            let (age, limit) = (try asked.state.seconds("backup.data_age_seconds"), try asked.seconds("max_age"))
            let said: String = "the last data backup is \(DecimalText.age(age)) old"
            return asked.state.judge(
                "backup.data_age_seconds", age <= limit, said, or: "\(said), at most \(DecimalText.age(limit)) are allowed",
                expected: "be <= \(limit)")
        },
        NamedCheck("backup.reaches_present", "WAL is archived, and the repositories were seen to have all of it since a data backup") {
            asked in
            if let problem = asked.state.string("backup.archive_problem") {
                return asked.state.fail("backup.archive_problem", problem, expected: "be absent")
            }
            return asked.state.judge(
                "backup.recoverable", try asked.state.places("backup.recoverable").contains { $0.isTrue("reaches_present") },
                "a data backup leads to the present", or: "no data backup leads to the present", expected: "reach the present")
        },
        NamedCheck(
            "backup.recoverable", "a repository has a data backup from before that time, and all WAL up to it",
            [ParameterDefinition(name: "time", kind: .text, help: "a time, also as time=TIME, or an age such as 7d", isRequired: true)]
        ) { try isRecoverable($0) },
    ]

    private static func isRecoverable(_ asked: CheckSubject) throws -> ConditionResult {
        let (text, now) = (String(asked.text("time").trimmingPrefix("time=")), try asked.state.text("captured_at"))
        let time: WallTime
        do throws(BastionError) { time = WallTime(milliseconds: try TimeArgument.milliseconds(text, now: now, field: "time")) } catch {
            return ConditionResult(.fail, error.message)
        }
        let periods: [(from: WallTime, until: WallTime)] = try asked.state.places("backup.recoverable").compactMap { period in
            guard let from = WallTime(parsing: period.string("from") ?? ""), let until = WallTime(parsing: period.string("until") ?? "")
            else { return nil }
            return (from, until)
        }
        let known: String = periods.isEmpty ? "no time is" : periods.map { "\($0.from) to \($0.until)" }.joined(separator: ", ") + " is"
        return asked.state.judge(
            "backup.recoverable", periods.contains { $0.from <= time && time <= $0.until }, "\(time) is recoverable",
            or: "\(time) is not known to be recoverable; \(known)", expected: "include \(time)")
    }
}
