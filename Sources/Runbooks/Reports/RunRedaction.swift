import ClusterModel
import Operations

/// Removes secrets from the files of a run before they leave the machine.
package struct RunRedaction {
    private let redactor: Redactor

    /// Besides what `Redactor` recognizes, finds the API tokens that the run created and its secret parameters wherever they occur.
    package init(journal: Journal) {
        let memory = RunMemory(journal)
        let tokens = journal.lines.filter { memory.steps[$0["key"]?.string ?? ""]?.operation?.hasPrefix("token.") == true }
            .compactMap { $0["output"]?["value"]?.string }
        let rotated = journal.lines.compactMap { $0["output"]?["api_token"]?.string }
        let parameters = memory.params.compactMapValues(\.string).filter { Redactor().redact(value: $1, named: $0) == Redactor.mark }
        redactor = Redactor(secrets: (tokens + rotated + parameters.values).map { Secret($0) })
    }

    func redact(json: JSONValue) -> JSONValue { redactor.redact(json: json, judgingNames: false) }

    /// Returns `text` unchanged if it has no secret, so that the journal's hash chain can still be verified.
    package func redact(text: String, fileName: String) throws(BastionError) -> String {
        if fileName.hasSuffix(".yaml") { return redactor.redact(text: text) }
        let documents = fileName.hasSuffix(".jsonl") ? text.split(separator: "\n", omittingEmptySubsequences: false) : [text[...]]
        return try documents.map { document throws(BastionError) -> String in
            guard !document.isEmpty else { return "" }
            let value = try JSONParser.parse(Array(document.utf8))
            let redacted = redact(json: value)
            return redacted == value ? String(document) : String(decoding: redacted.bytes, as: UTF8.self)
        }.joined(separator: "\n")
    }
}
