import FoundationEssentials
import Testing

@testable import Telemetry

/// Alerts and dashboard against the metrics there are. What the alerts do is tested by promtool: `pgbastion alerts test`.
struct MonitoringFilesTests {
    private static func text(_ name: String) -> String { MonitoringFiles.all.first { $0.name == name }?.text ?? "" }

    private struct Dashboard: Decodable {
        struct Panel: Decodable {
            struct Place: Decodable { var h, w, x, y: Int }
            struct Target: Decodable { var expr, legendFormat: String }
            var id: Int
            var title: String
            var gridPos: Place
            var targets: [Target]
        }
        var panels: [Panel]
    }

    private static var panels: [Dashboard.Panel] {
        get throws { try JSONDecoder().decode(Dashboard.self, from: Data(text("pgbastion.dashboard.json").utf8)).panels }
    }

    @Test(arguments: MonitoringFiles.all.map(\.name))
    func `the program has the files of docs`(name: String) throws {
        let kept = String(decoding: try Data(contentsOf: URL(filePath: "\(Self.package)/docs/monitoring/\(name)")), as: UTF8.self)
        #expect(!kept.isEmpty && kept == Self.text(name), "docs/monitoring/\(name) is newer than the program: build it again")
    }

    private static let package = #filePath.split(separator: "/").dropLast(3).reduce(into: "") { $0 += "/" + $1 }
    private static let originalGuide = FileManager.default.contents(atPath: "\(package)/../shared/operations-guide.md")

    @Test(.disabled(if: originalGuide == nil, "../shared/operations-guide.md is absent"))
    func `the original guide's rules keep their names, expressions, delays and severities (M06)`() {
        func rules(in text: String) -> [String] {
            text.matches(of: /- alert: \w+\s+expr: .+\s+for: \w+\s+labels:\s+severity: \w+/)
                .map { $0.output.split(whereSeparator: \.isWhitespace).joined(separator: " ") }
        }
        let original = rules(in: String(decoding: Self.originalGuide ?? Data(), as: UTF8.self))
        #expect(original.count == 3 && Set(original).isSubset(of: rules(in: Self.text("pgbastion.rules.yaml"))))
    }

    @Test func `every name used in rules and dashboard is exported (M06)`() {
        let exported = Set(MetricCatalogue.all.flatMap(\.sampleNames))
        for file in MonitoringFiles.all {
            for name in file.text.matches(of: /pgbastion_[a-z_0-9]+/).map({ String($0.output) }) {
                #expect(exported.contains(name), "\(file.name) uses \(name)")
            }
        }
    }

    @Test func `every label used in rules and dashboard is one of the metric's own or Prometheus's`() throws {
        let own = Set(MetricCatalogue.all.flatMap(\.labels)).union(["cluster", "instance", "job", "le"])
        let rules = Self.text("pgbastion.rules.yaml").matches(of: /expr: (.+)/).map { String($0.output.1) }
        let expressions = try rules + Self.panels.flatMap { $0.targets.map(\.expr) }
        try #require(rules.count > 20)
        for expression in expressions {
            for list in expression.matches(of: /(?:by|on) \(([a-z_, ]+)\)/) {
                for label in list.output.1.split(separator: ",") {
                    #expect(own.contains(String(label.trimmingPrefix(" "))), "\(expression)")
                }
            }
            for list in expression.matches(of: /([a-z_]+)(?:=~|!~|!=|=)"/) { #expect(own.contains(String(list.output.1)), "\(expression)") }
        }
    }

    @Test func `the panels that the guide asks for are there (M06)`() throws {
        let wanted = [
            "Raft state timeline": "pgbastion_raft_state", "Replication lag": "pgbastion_replication_lag_bytes",
            "Health check success rate": "pgbastion_health_check_total",
            "API request latency": "pgbastion_api_request_duration_seconds_bucket",
            "Active connections by backend": "pgbastion_proxy_backend_connections_active",
            "VIP ownership timeline": "pgbastion_vip_owned",
        ]
        let panels = try Self.panels
        for (title, series) in wanted {
            let panel = panels.first { $0.title == title }
            #expect(panel?.targets.contains { $0.expr.contains(series) } == true, "\(title)")
        }
        let latency = panels.first { $0.title == "API request latency" }
        #expect(latency?.targets.map(\.legendFormat) == ["p50", "p95", "p99"])
    }

    @Test func `every rule has an example in which it fires and one in which it is quiet`() {
        let rules = Self.text("pgbastion.rules.yaml").matches(of: /- alert: (\w+)/).map { String($0.output.1) }
        let tests = Self.text(MonitoringFiles.testsName)
        #expect(Set(rules).count == rules.count)
        #expect(MonitoringFiles.examples.map(\.alert) == rules)
        for rule in rules {
            for end in ["fires", "quiet"] {
                let names = tests.split(separator: "\n").filter { $0.hasPrefix("  - name: \"\(rule) ") }
                #expect(names.contains { $0.hasSuffix(": \(end)\"") }, "\(rule)")
            }
            #expect(rule.hasPrefix("PGBastion"))
        }
    }

    @Test func `the dashboard's panels do not overlap`() throws {
        let panels = try Self.panels
        #expect(panels.count > 20 && Set(panels.map(\.id)).count == panels.count)
        var taken: Set<[Int]> = []
        for place in panels.map(\.gridPos) {
            #expect(place.x + place.w <= 24)
            for x in place.x..<place.x + place.w {
                for y in place.y..<place.y + place.h { #expect(taken.insert([x, y]).inserted, "\(place)") }
            }
        }
    }
}
