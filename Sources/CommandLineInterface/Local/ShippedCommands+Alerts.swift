import ClusterModel
import Operations

/// The local commands about monitoring.
extension OperationDefinition {
    package static let alertCommands: [OperationDefinition] = [alertsExport, alertsTest]

    package static let alertsExport = OperationDefinition.local(
        "alerts.export", "write Prometheus rules and the Grafana dashboard",
        discussion: "Rules, their unit tests for promtool, the dashboard, and an example of Prometheus's configuration.",
        parameters: [
            ParameterDefinition(name: "dir", kind: .text, help: "directory to write into", defaultText: ".", example: "/etc/prometheus")
        ],
        examples: ["pgbastion alerts export --dir /etc/prometheus"], errorCodes: [.io])

    package static let alertsTest = OperationDefinition.local(
        "alerts.test", "test the alert rules against recorded series",
        discussion: "Requires promtool. Exits with status 1 if a rule does not fire as expected.",
        examples: ["pgbastion alerts test"], errorCodes: [.notFound, .failed, .io])
}
