import ClusterModel
import Operations

/// The form of a journal in the cluster's replicated state: without secrets, large outputs and the hash chain.
package enum JournalReplica {
    /// Limit: bytes of one step's output.
    private static let maximumOutputSize: Int = 48 << 10

    package static func lines(of journal: Journal, from offset: Int = 0) -> [String] {
        let redaction = RunRedaction(journal: journal)
        return journal.lines.dropFirst(offset).map { (line: JournalLine) -> String in
            var fields: JSONValue = line.fields
            if let output = line["output"], output.bytes.count > maximumOutputSize || redaction.redact(json: output) != output {
                fields.setMember("output", .unknown("the output is only in the journal on the machine that ran the step"))
            }
            var redacted: JSONValue = redaction.redact(json: fields)
            // A message is only shown, so the run can continue without the secret in it.
            let losesInput: Bool = redacted.members?.contains { $0.name != "message" && fields[$0.name] != $0.value } ?? false
            if losesInput { redacted.setMember("redacted", .bool(true)) }
            redacted.setMember("kind", .string(line.kind.rawValue))
            return String(decoding: redacted.bytes, as: UTF8.self)
        }
    }

    /// Rebuilds the journal. Any operator's API token can write such lines, so they never name an undo that acts on this machine.
    ///
    /// - Returns: The journal and the text of its file.
    package static func journal(from lines: [String], runID: String) throws(BastionError) -> (journal: Journal, text: String) {
        var journal = Journal()
        var text: String = ""
        for source in lines {
            var fields: JSONValue = try JSONParser.parse(Array(source.utf8))
            guard let kind = fields["kind"]?.string.flatMap({ JournalLine.Kind(rawValue: $0) }) else {
                throw BastionError(.corrupt, "the cluster's journal of run \"\(runID)\" has a line of an unknown kind")
            }
            fields.removeMember("kind")
            if let undo = fields.value(at: ["effect", "undo", "run"])?.string, Catalogue.operation(named: undo) == nil {
                fields.set(.null, at: ["effect", "undo"])
            }
            var line = JournalLine(kind, [])
            line.fields = fields
            text += journal.append(line) + "\n"
        }
        guard journal.lines.filter({ $0.kind == .started }).map({ $0["run_id"]?.string }) == [runID] else {
            throw BastionError(.corrupt, "the cluster's journal of run \"\(runID)\" belongs to another run")
        }
        return (journal, text)
    }
}

extension Journal {
    /// Whether this journal has every line of `other`, whatever was redacted in either.
    package func contains(_ other: Journal) -> Bool {
        lines.starts(with: other.lines) { (own: JournalLine, theirs: JournalLine) -> Bool in
            own.kind == theirs.kind && own["at"] == theirs["at"] && own["key"] == theirs["key"]
        }
    }

    /// A parameter or argument was redacted when the journal was replicated.
    var lacksSecrets: Bool { lines.contains { $0["redacted"] == .bool(true) } }
}
