/// D59: `archive_command` while WAL waits for the history files below its timeline.
package enum HeldArchiveCommand {
    /// Part of every command that waits.
    package static let signature: String = "pgbastion has not archived the timeline history files yet"
    /// Limit: then the command fails, so that `pg_stat_archiver` shows the delay. PostgreSQL retries it.
    private static let waitSeconds: Int = 60
    private static let waitEnd: String = "done ;; esac; "

    /// - Parameter marker: The file whose deletion ends the wait, as a word of the command.
    package static func text(of command: String, marker: String) -> String {
        "case %f in *.history) ;; *) n=0; while [ -e \(marker) ]; do [ $((n += 1)) -le \(waitSeconds * 5) ] || "
            + "{ echo \(signature) >&2; exit 1; }; sleep 0.2; \(waitEnd)\(command)"
    }

    /// `command` as the operator wrote it.
    package static func original(of command: String) -> String {
        guard command.contains(signature), let end = command.firstRange(of: waitEnd) else { return command }
        return String(command[end.upperBound...])
    }
}
