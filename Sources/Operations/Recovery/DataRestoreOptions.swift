/// The options that select a backup of the PostgreSQL data and a recovery target, shared by `restore` and `backup drill`.
package protocol DataRestoreOptions {
    var method: String? { get }
    var dataBackup: String? { get }
    var target: String? { get }
    var targetTimeline: String? { get }
    var targetExclusive: Bool? { get }
}

extension DataRestoreOptions {
    package var selectsPoint: Bool { dataBackup != nil || target != nil || targetTimeline != nil || targetExclusive == true }
    package var selectsData: Bool { method != nil || selectsPoint }

    static var dataParameters: [ParameterDefinition] {
        [
            ParameterDefinition(
                name: "method", kind: .text, help: "tool that restores the data, NAME or NAME:SOURCE; default: the configured one",
                example: "pgbackrest:main"),
            ParameterDefinition(
                name: "data_backup", kind: .text, help: "base backup in that tool's repository", example: "20260217-020000F"),
            ParameterDefinition(
                name: "target", kind: .text, help: "PITR target: latest (default), immediate, time=TIME, lsn=LSN, xid=XID or name=NAME",
                example: "time=2026-02-17T02:00:00Z"),
            ParameterDefinition(name: "target_timeline", kind: .text, help: "timeline to follow: latest (default), current or a number"),
            ParameterDefinition(name: "target_exclusive", kind: .flag, help: "stop just before the target"),
        ]
    }
}
