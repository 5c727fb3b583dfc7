import ClusterModel
import Host

/// Asks `postgres -C` for the value that a start would give a setting. That needs no running server, and changes nothing.
struct SettingQuery: Sendable {
    enum Answer: Sendable, Hashable {
        case value(String)
        /// PostgreSQL's messages.
        case rejected([String])
        /// The program could not be run.
        case unknown
    }

    /// Limit: it takes some 15 ms.
    static let timeout: Duration = .seconds(10)

    let binDirectory: String
    var dataDirectory: String = "/"
    var configFile: String = "/dev/null"
    /// `NAME=VALUE`, as on the server's command line.
    var overrides: [String] = []
    /// The locale of the environment, which decides the character set of a translated message.
    var locale: String = "C"

    /// `-C` comes first, which lets root run it too. The messages are in English unless `overrides` say otherwise.
    func arguments(for name: String) -> [String] {
        let quiet: [String] = ["log_min_messages=warning", "lc_messages=C", "log_line_prefix="].filter { !$0.hasPrefix(name + "=") }
        return ["-C", name, "-D", dataDirectory] + (["config_file=" + configFile] + quiet + overrides).flatMap { ["-c", $0] }
    }

    func ask(for name: String) -> Answer {
        let request = SpawnRequest(
            program: binDirectory + "/postgres", arguments: arguments(for: name), environment: ["LC_ALL=" + locale],
            directory: Files.mayList(dataDirectory) ? dataDirectory : "/", logFile: nil)
        guard Files.isExecutable(request.program), let run = BlockingProcess(running: request, timeout: Self.timeout) else {
            return .unknown
        }
        guard run.exitStatus == 0 else {
            return .rejected(run.errors.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) })
        }
        return .value(String(decoding: run.output.dropLast(), as: UTF8.self))
    }

    /// nil if PostgreSQL gives none.
    func value(of name: String) -> String? {
        if case .value(let value) = ask(for: name) { value } else { nil }
    }

    /// How PostgreSQL understands a spelling, such as `0x12C` or `1min`; nil if it rejects it.
    func meaning(of value: String, for name: String) -> String? {
        SettingQuery(binDirectory: binDirectory, overrides: ["\(name)=\(value)"]).value(of: name)
    }
}

extension ProgramRunner {
    /// `SettingQuery` for callers that can `await`.
    func show(
        setting name: String, dataDirectory: String, configFile: String, overrides: [String] = []
    ) async throws(BastionError) -> ProgramResult {
        let query = SettingQuery(binDirectory: binDirectory, dataDirectory: dataDirectory, configFile: configFile, overrides: overrides)
        return try await run("postgres", query.arguments(for: name), within: SettingQuery.timeout)
    }
}
