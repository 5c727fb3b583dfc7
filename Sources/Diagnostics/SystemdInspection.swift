import ClusterModel
import Glibc
import Host

/// Unit files as systemd would read them, and what else on a Debian machine starts or restarts servers.
struct SystemdInspection {
    package var dataDirectory: String?
    /// "/" outside of tests.
    var root = ""

    private static let unitDirectories = [
        "/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/lib/systemd/system",
    ]

    package func facts() -> SystemdFacts {
        var facts = SystemdFacts()
        facts.isPresent = Files.isReachable(root + "/run/systemd/system")
        let name = "pgbastion.service"
        facts.unitFile = SystemdInspection.unitDirectories.map { "\(root)\($0)/\(name)" }.first { Files.isReadable($0) }
        if let file = facts.unitFile {
            facts.service = SystemdInspection.service(([file] + dropIns(name)).compactMap { Files.text(of: $0) })
        }
        facts.distributionUnits = distributionUnits()
        facts.hasNeedrestart = Files.isReachable(root + "/etc/needrestart")
        facts.needrestartSpares = Files.names(in: root + "/etc/needrestart/conf.d").contains {
            Files.text(of: root + "/etc/needrestart/conf.d/" + $0)?.contains("pgbastion") == true
        }
        return facts
    }

    private func dropIns(_ name: String) -> [String] {
        SystemdInspection.unitDirectories.reversed().flatMap { directory in
            Files.names(in: "\(root)\(directory)/\(name).d").filter { $0.hasSuffix(".conf") }.map {
                "\(root)\(directory)/\(name).d/\($0)"
            }
        }
    }

    /// The keys of section `[Service]`; a later text overrides an earlier one.
    static func service(_ texts: [String]) -> [String: String] {
        var values: [String: String] = [:]
        for text in texts {
            var section = ""
            for line in text.split(separator: "\n").map({ $0.drop { $0 == " " } }) {
                if line.hasPrefix("[") { section = String(line) }
                guard section.hasPrefix("[Service]"), !line.hasPrefix("#"), !line.hasPrefix(";"), let equals = line.firstIndex(of: "=")
                else { continue }
                values[String(line[..<equals])] = String(line[line.index(after: equals)...])
            }
        }
        return values
    }

    /// Debian's units that would start a server in this data directory: `postgresql.service` starts every cluster whose
    /// `start.conf` says `auto`.
    private func distributionUnits() -> [String] {
        let wanted = "\(root)/etc/systemd/system/multi-user.target.wants"
        let enabled = Files.names(in: wanted).filter { $0.hasPrefix("postgresql") && $0.hasSuffix(".service") }
        guard !enabled.isEmpty, let dataDirectory else { return [] }
        let clusters = "\(root)/etc/postgresql"
        let isStarted = Files.names(in: clusters).contains { version in
            Files.names(in: "\(clusters)/\(version)").contains { name in
                let directory = "\(clusters)/\(version)/\(name)"
                let settings = Files.text(of: directory + "/postgresql.conf") ?? ""
                let start =
                    (Files.text(of: directory + "/start.conf") ?? "auto").split(separator: "\n").first { !$0.hasPrefix("#") } ?? "auto"
                return start.hasPrefix("auto") && settings.contains("'\(dataDirectory)'")
            }
        }
        return isStarted ? enabled : []
    }
}
