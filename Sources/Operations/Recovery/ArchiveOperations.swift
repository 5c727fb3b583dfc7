import ClusterModel

/// The commands that keep this node's WAL and data before a point-in-time recovery.
package enum ArchiveOperations {
    package static let commands: [OperationDefinition] = [push, setAside]

    package static let push: OperationDefinition = OperationDefinition.local(
        "archive.push", "archive all WAL that this node still has",
        discussion: """
            A running primary switches its WAL segment, and the command waits until it is archived. On any other node it runs
            archive_command for the files that the archive lacks; without data, for those of the data that were set aside last.
            The incomplete last segment is archived only from the last primary, and only while no daemon of the cluster runs;
            that server then starts on a new timeline. Exits with status 2 if it left WAL to another node.
            """,
        parameters: [
            ParameterDefinition(name: "stop", kind: .flag, help: "stop PostgreSQL first; the daemon must be stopped"),
            ParameterDefinition(name: "all", kind: .flag, help: "look for every segment in the archive, to fill a gap"),
            ParameterDefinition(name: "file_timeout", kind: .duration, help: "time limit for each file", defaultText: "2m"),
        ],
        examples: ["pgbastion archive push", "pgbastion archive push --stop", "pgbastion archive push --all"], risk: .reversible,
        errorCodes: [.preconditionFailed, .nodeRunning, .notFound, .corrupt, .timeout, .io, .invalidConfiguration], isTool: true)

    package static let setAside: OperationDefinition = OperationDefinition.local(
        "postgres.set-aside", "stop PostgreSQL and move this node's data aside",
        discussion: """
            The daemon must be stopped. The data directory, its WAL and its tablespaces are kept like those that a clone
            replaces, and deleted after --keep. A restore on this node takes WAL from there that the archive lacks.
            """,
        parameters: [ParameterDefinition(name: "keep", kind: .duration, help: "keep the old data for this long", defaultText: "7d")],
        examples: ["pgbastion postgres set-aside", "pgbastion postgres set-aside --keep 30d --yes"], risk: .disruptive,
        checks: ["node_running"], errorCodes: [.preconditionFailed, .nodeRunning, .notConfirmed, .timeout, .io, .invalidConfiguration])
}

/// The parameters of `archive push`.
package struct ArchivePushInput: Codable, Sendable {
    package var stop: Bool?
    package var all: Bool?
    package var fileTimeout: DurationValue?
}

/// The parameters of `postgres set-aside`.
package struct SetAsideInput: Codable, Sendable {
    package var keep: DurationValue?
}
