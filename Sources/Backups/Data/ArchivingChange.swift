import ClusterModel
import LocalNode
import Operations

/// The managed settings that make every node archive to a stanza, and the nodes that must restart for them.
struct ArchivingChange: Sendable {
    /// Commands that keep `archive_mode` on without archiving anything.
    private static let idleCommands: Set<String> = ["", ":", "true", "/bin/true", "/usr/bin/true", "cd ."]

    /// Only those that differ from the managed ones.
    package let settings: [String: String]
    let restarts: [NodeName]

    /// - Parameter allowsAlways: pgBackRest has `archive-mode-check=n`; otherwise it makes no backup with `archive_mode=always`.
    package init(
        stanza: String, servers: [NodeName: LocalServer.Settings], managed: [String: String], mayReplace: Bool, allowsAlways: Bool = false
    ) throws(BastionError) {
        let sorted = servers.sorted { $0.key < $1.key }
        for (node, server) in sorted where !Self.archives(server, to: stanza) {
            guard server.archiveLibrary.isEmpty else {
                throw refusal(
                    .preconditionFailed, "other_archive", "\(node) archives with archive_library", hint: "unset archive_library first")
            }
            guard !server.isArchiving || Self.idleCommands.contains(server.archiveCommand) || mayReplace else {
                throw refusal(
                    .preconditionFailed, "other_archive", "\(node) already archives its WAL with another command",
                    detail: FreeText.shown(command: HeldArchiveCommand.original(of: server.archiveCommand)),
                    hint: "add --replace; the former archive then gets no more WAL")
            }
        }
        let kept = sorted.first { Self.archives($0.value, to: stanza) }
            .map { HeldArchiveCommand.original(of: $0.value.archiveCommand) }
        var wanted = [
            "archive_mode": allowsAlways && servers.values.contains { $0.archiveMode == "always" } ? "always" : "on",
            "archive_command": kept ?? "pgbackrest --stanza=\(stanza) archive-push %p",
        ]
        if kept == nil || managed["restore_command"] == nil {
            wanted["restore_command"] = "pgbackrest --stanza=\(stanza) archive-get %f \"%p\""
        }
        // Without it, the last commits of a quiet database stay out of the archive.
        if managed["archive_timeout"] == nil, !servers.values.contains(where: \.hasArchiveTimeout) { wanted["archive_timeout"] = "60" }
        settings = wanted.filter { managed[$0.key] != $0.value }
        restarts = sorted.filter { !["on", wanted["archive_mode"]].contains($0.value.archiveMode) }.map(\.key)
        // Only a change of the managed settings removes what `ALTER SYSTEM` has set.
        if settings.isEmpty, let node = sorted.first(where: { $0.value.isArchiving && !Self.archives($0.value, to: stanza) })?.key {
            throw refusal(
                .preconditionFailed, "other_archive", "\(node) overrides the managed archive_command",
                hint: "run `ALTER SYSTEM RESET archive_command` and `SELECT pg_reload_conf()` there")
        }
    }

    /// With pgBackRest's default configuration file.
    static func archives(_ server: LocalServer.Settings, to stanza: String) -> Bool {
        server.pgBackRest != nil && pushes(command: server.archiveCommand, to: stanza)
    }

    static func pushes(command: String, to stanza: String) -> Bool {
        PgBackRestArchive(archiveCommand: command).map { $0.stanza == stanza && $0.invocation.count == 1 } ?? false
    }

    /// The setup changes only the managed settings, which `postgresql.local_parameters` overrides.
    static func requireNoOverride(in local: [String: String], for configuration: PgBackRestConfiguration) throws(BastionError) {
        let modes: [String] = ["on", "true", "yes", "1"] + (configuration.allowsArchiveModeAlways ? ["always"] : [])
        let hasMode: Bool = local["archive_mode"].map { !modes.contains($0.lowercased()) } ?? false
        guard hasMode || local["archive_command"].map({ !pushes(command: $0, to: configuration.stanza) }) == true else { return }
        throw refusal(
            .preconditionFailed, "local_archive", "postgresql.local_parameters overrides \(hasMode ? "archive_mode" : "archive_command")",
            hint: "move it to the managed settings with `pgbastion pgconfig set`, then run `pgbastion config reload` there")
    }

    var assignments: [String] { settings.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" } }
}

extension PgBackRestConfiguration {
    var allowsArchiveModeAlways: Bool { self["archive-mode-check"] == "n" }
}
