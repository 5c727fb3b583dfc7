import ClusterModel

/// A systemd service on this machine.
package struct SystemdUnit: Sendable {
    package static let pgbastion: SystemdUnit = SystemdUnit(name: "pgbastion.service")

    package let name: String

    package init(name: String) { self.name = name }

    /// - Parameter verb: Of `systemctl`, such as `stop`.
    package func run(verb: String) async throws(BastionError) { _ = try await systemctl(arguments: [verb, "--quiet"]) }

    package func property(_ property: String) async throws(BastionError) -> String {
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
