import CEmbedded

/// What this binary is; the same for daemon and client.
package enum BuildInformation {
    package static let version = "1.3.0"
    /// `ab12cd34ef56`, with `-dirty` when files differed from it; `unknown` where nobody wrote it into the program, as in a debug build.
    package static let commit = stamp.commit
    /// The day, in UTC.
    package static let built = stamp.day
    package static let configurationVersion = 1
    package static let stateSchema = SchemaRange(readMin: 1, readMax: 1, write: 1)
    package static let protocolRange = ProtocolRange(min: 1, max: 1)

    package struct SchemaRange: Codable, Sendable, Hashable {
        package var readMin: Int
        package var readMax: Int
        package var write: Int
    }

    package struct ProtocolRange: Codable, Sendable, Hashable {
        package var min: Int
        package var max: Int
    }

    private static let stamp: (commit: String, day: String) = {
        let words = String(cString: pgb_build_stamp()).split { $0.isWhitespace }.map(String.init)
        return words.count == 2 ? (words[0], words[1]) : ("unknown", "unknown")
    }()

    /// `pgbastion 1.2.0 (commit ab12cd3, built 2026-02-17)` (C01).
    package static var line: String { "pgbastion \(version) (commit \(commit), built \(built))" }
}
