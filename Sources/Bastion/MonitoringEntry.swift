import ClusterModel
import Glibc
import Host
import PostgresControl
import Telemetry

/// `pgbastion alerts`: the rules and the dashboard that this version ships.
package enum MonitoringEntry {
    /// Writes the files into a directory, which is made when it is missing; files with these names are replaced.
    ///
    /// - Returns: Their paths.
    package static func export(to directory: String) throws(BastionError) -> [String] {
        try DurableFiles.makeDirectories(Paths.absolute(directory))
        var paths: [String] = []
        for file in MonitoringFiles.all {
            let path = "\(directory)/\(file.name)"
            try DurableFiles.replace(file.text, at: path, mode: 0o644)
            paths.append(path)
        }
        return paths
    }

    package struct TestOutcome: Sendable {
        package var passed: Bool
        /// What promtool printed.
        package var text: String
        /// Every alert with the number of its examples.
        package var cases: [(alert: String, count: Int)]
    }

    /// Runs the examples of every rule through promtool.
    ///
    /// - Throws: `not_found` without promtool.
    package static func test() async throws(BastionError) -> TestOutcome {
        let places: [String] = ["/usr/bin/promtool", "/usr/local/bin/promtool"]
        guard let program = places.first(where: { Files.isExecutable($0) }) else {
            throw BastionError(
                .notFound, "promtool was not found", detail: "The rules are tested by Prometheus's own program.",
                hint: "install it: apt-get install prometheus")
        }
        let directory: String = try DurableFiles.makeTemporaryDirectory(named: "alerts")
        defer { TreeDeleter.deleteTemporary(directory: directory) }
        _ = try export(to: directory)
        let arguments = ["test", "rules", "\(directory)/\(MonitoringFiles.testsName)"]
        // promtool needs over 30 s of CPU time, and the node may be busy.
        let outcome = try await ExternalTool(program: program, timeout: .seconds(600)).run(arguments)
        let lines = String(decoding: outcome.output, as: UTF8.self).split(separator: "\n").map(String.init) + outcome.errorLines
        return TestOutcome(passed: outcome.exitStatus == 0, text: lines.joined(separator: "\n"), cases: MonitoringFiles.examples)
    }
}
