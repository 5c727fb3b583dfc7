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

    package init(stanza: String, servers: [NodeName: LocalServer.Settings], managed: [String: String], mayReplace: Bool)
        throws(BastionError)
    {
        let sorted = servers.sorted { $0.key < $1.key }
        for (node, server) in sorted where !Self.archives(server, to: stanza) {
            guard server.archiveLibrary.isEmpty else {
                throw refusal(
                    .preconditionFailed, "other_archive", "\(node) archives with archive_library", hint: "unset archive_library first")
            }
            guard !server.isArchiving || Self.idleCommands.contains(server.archiveCommand) || mayReplace else {
                throw refusal(
                    .preconditionFailed, "other_archive", "\(node) already archives its WAL with another command",
                    detail: Redactor().redact(value: server.archiveCommand, named: "archive_command"),
                    hint: "add --replace; the former archive then gets no more WAL")
            }
        }
        let kept = sorted.first { Self.archives($0.value, to: stanza) }
            .map { HeldArchiveCommand.original(of: $0.value.archiveCommand) }
        var wanted = [
            "archive_mode": servers.values.contains { $0.archiveMode == "always" } ? "always" : "on",
            "archive_command": kept ?? "pgbackrest --stanza=\(stanza) archive-push %p",
        ]
        if kept == nil || managed["restore_command"] == nil {
            wanted["restore_command"] = "pgbackrest --stanza=\(stanza) archive-get %f \"%p\""
        }
        // Without it, the last commits of a quiet database stay out of the archive.
        if managed["archive_timeout"] == nil, !servers.values.contains(where: \.hasArchiveTimeout) { wanted["archive_timeout"] = "60" }
        settings = wanted.filter { managed[$0.key] != $0.value }
        restarts = sorted.filter { !$0.value.isArchiving }.map(\.key)
    }

    /// With pgBackRest's default configuration file.
    static func archives(_ server: LocalServer.Settings, to stanza: String) -> Bool {
        server.pgBackRest.map { $0.stanza == stanza && $0.invocation.count == 1 } ?? false
    }

    var assignments: [String] { settings.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" } }
}
