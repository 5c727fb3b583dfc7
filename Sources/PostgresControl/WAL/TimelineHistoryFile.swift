import ClusterModel
import Host

/// A file `pg_wal/<timeline>.history`.
enum TimelineHistoryFile {
    static func name(_ timeline: TimelineID) -> String { WALSegment.hex(timeline.rawValue) + ".history" }

    /// The contents of a file that only keeps a number from being taken.
    static let reservation = "# reserved by pgbastion\n"

    /// A placeholder if there are no switches.
    static func text(of switches: [TimelineSwitch]) -> String {
        switches.isEmpty ? reservation : switches.map { "\($0.timeline)\t\($0.switchPoint)\tno recovery target specified\n" }.joined()
    }

    /// Nothing but comments, or cut off before its first line: PostgreSQL reads it as a timeline without ancestors.
    static func isReservation(_ text: String) -> Bool {
        text.split(whereSeparator: \.isNewline).allSatisfy { line in
            line.first { $0 != " " && $0 != "\t" }.map { $0 == "#" } ?? true
        }
    }

    /// Oldest first. Comments and reasons are skipped.
    static func parse(_ text: String) -> [TimelineSwitch] {
        text.split(whereSeparator: \.isNewline).compactMap { line in
            let words = line.split(whereSeparator: { $0 == " " || $0 == "\t" })
            guard words.count >= 2, let number = UInt32(words[0]), let point = LSN(words[1]) else { return nil }
            return TimelineSwitch(timeline: TimelineID(number), switchPoint: point)
        }
    }

    /// Empty for timeline 1 and when the file is missing.
    static func read(_ timeline: TimelineID, in directory: String) throws(BastionError) -> [TimelineSwitch] {
        guard timeline.rawValue > 1 else { return [] }
        return parse(try Files.read(directory + "/" + name(timeline)) ?? "")
    }

    /// The name of a history file, or nil for any other file.
    static func timeline(ofFile name: String) -> TimelineID? {
        guard name.hasSuffix(".history"), name.utf8.count == 16 else { return nil }
        return UInt32(name.prefix(8), radix: 16).map { TimelineID($0) }
    }
}
