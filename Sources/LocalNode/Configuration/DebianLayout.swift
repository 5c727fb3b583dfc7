import Host

/// PostgreSQL where Debian's packages put it.
package struct DebianLayout {
    package static let programs = "/usr/lib/postgresql"
    package static let clusters = "/var/lib/postgresql"

    package var version: Int
    package var binDirectory: String
    package var dataDirectory: String
    package var hasData: Bool

    package init(version: Int, binDirectory: String, dataDirectory: String, hasData: Bool) {
        (self.version, self.binDirectory, self.dataDirectory, self.hasData) = (version, binDirectory, dataDirectory, hasData)
    }

    /// The newest version with data, else the newest with programs; nil when there are no programs.
    package static func newest(programs: String = DebianLayout.programs, clusters: String = DebianLayout.clusters) -> DebianLayout? {
        let versions = Files.names(in: programs).compactMap { Int($0) }.sorted(by: >).filter {
            Files.isExecutable("\(programs)/\($0)/bin/postgres")
        }
        let found = versions.map { version in
            let data = "\(clusters)/\(version)/main"
            // The directory of another user cannot be looked into; that it is there says enough.
            let isThere = Files.isReachable(data)
            let isEmpty = Files.mayList(data) && Files.names(in: data).isEmpty
            return DebianLayout(
                version: version, binDirectory: "\(programs)/\(version)/bin", dataDirectory: data, hasData: isThere && !isEmpty)
        }
        return found.first { $0.hasData } ?? found.first
    }
}
