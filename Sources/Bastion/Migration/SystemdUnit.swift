import ClusterModel

/// A systemd service on this machine.
struct SystemdUnit: Sendable {
    static let pgbastion: SystemdUnit = SystemdUnit(name: "pgbastion.service")

    let name: String

    /// - Parameter verb: Of `systemctl`, such as `stop`.
    func run(verb: String) async throws(BastionError) { _ = try await systemctl(arguments: [verb, "--quiet"]) }

    func property(_ property: String) async throws(BastionError) -> String {
        try await systemctl(arguments: ["show", "--value", "--property=\(property)"])
    }

    private func systemctl(arguments: [String]) async throws(BastionError) -> String {
        let outcome: ExternalTool.Outcome = try await ExternalTool(program: "systemctl", timeout: .seconds(180)).run(
            arguments + ["--", name])
        guard outcome.exitStatus == 0 else {
            throw BastionError(
                .failed, "could not \(arguments[0]) \(name)", detail: outcome.errorLines.joined(separator: " "),
                hint: "see `journalctl -u \(name)`, then repeat this step")
        }
        return String(decoding: outcome.output, as: UTF8.self).filter { !$0.isNewline }
    }
}
