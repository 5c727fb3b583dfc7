import Operations

/// What stands for a person, or breaks something, in a throw-away cluster.
package enum SandboxOperations {
    static let all: [OperationEntry] = [
        one("stop", "stop the daemon"), one("start", "start the daemon"), one("kill", "kill the daemon with SIGKILL"),
        one("crash", "kill daemon, guard and PostgreSQL"), one("freeze", "stop the daemon without ending it"),
        one("thaw", "resume after a freeze"),
        one("restart", "restart the daemon", [text("report_version")]), one("wipe", "remove the Raft state"),
        one("wipe-postgres", "remove the PostgreSQL data"), one("stop-postgres", "stop PostgreSQL"), one("add", "a fourth, empty node"),
        entry("load", "a writer that counts acknowledged commits", [text("on")]),
    ]

    private static func one(_ name: String, _ summary: String, _ more: [ParameterDefinition] = []) -> OperationEntry {
        entry(name, summary, [ParameterDefinition(name: "node", kind: .nodeName, help: "name of a node", isRequired: true)] + more)
    }

    private static func text(_ name: String) -> ParameterDefinition { ParameterDefinition(name: name, kind: .text, help: name) }

    private static func entry(_ name: String, _ summary: String, _ parameters: [ParameterDefinition]) -> OperationEntry {
        let definition = OperationDefinition.local("sandbox.\(name)", summary, parameters: parameters, risk: .disruptive)
        var entry = OperationEntry(definition, fields: [])
        entry.isSandboxOnly = true
        return entry
    }
}
