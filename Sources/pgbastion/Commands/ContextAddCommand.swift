import ClusterModel
import CommandLineInterface
import FoundationEssentials
import Host
import LocalNode
import Operations

/// `pgbastion context add NAME --addr URL ...`
struct ContextAddCommand: LocalCommand {
    let definition = OperationDefinition.contextAdd

    private var environment: [String: String] { ProcessInfo.processInfo.environment }

    func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        let name = arguments.text("name") ?? ""
        guard ContextFile.isName(name) else {
            throw BastionError(.usage, "\"\(name)\" is not a valid context name: use letters, digits, '.', '_' and '-'")
        }
        // Kept for every directory that commands are typed in later.
        func path(_ name: String) -> String? { arguments.text(name).map { Paths.absolute($0, home: environment["HOME"]) } }
        let endpoints = arguments.list("addr").flatMap { $0.split(separator: ",").map(String.init) }
        for endpoint in endpoints { try ClientConnection.check(address: endpoint, sendsToken: path("token_file") != nil) }
        let expected = try fingerprints(arguments, endpoints)
        var entry = ClusterContext(
            name: name, endpoints: endpoints, authorityFile: path("ca"), tokenFile: path("token_file"),
            output: arguments.text("default_output"), isProtected: arguments.flag("protected"))
        let contexts = ContextFile.path(environment)
        let kept = ContextTrust.file(name, contexts: contexts)
        var file = try ContextFile.load(contexts)
        if let known = file.entry(name) {
            // What was compared once need not be compared again.
            if entry.authorityFile == nil, expected.isEmpty, known.authorityFile == kept { entry.authorityFile = kept }
            guard known == entry else {
                throw BastionError(
                    .preconditionFailed, "context \"\(name)\" is there with other values",
                    hint: "remove it first with `pgbastion context remove \(name)`")
            }
            return outcome("context \"\(name)\" already exists", entry)
        }
        var warnings: [String] = []
        if entry.authorityFile == nil, let kept {
            let survey = try await ContextTrust.survey(endpoints, believesNobody: !expected.isEmpty)
            if survey.strangers.isEmpty, !expected.isEmpty {
                throw BastionError(
                    .unavailable, "no member showed a certificate to compare", detail: survey.unreachable.joined(separator: "\n"))
            }
            warnings = survey.unreachable.map { "\($0); its certificate was not checked" }
            if !survey.strangers.isEmpty, expected.isEmpty, !arguments.flag("yes"), !terminal.mayPrompt(arguments, environment) {
                // Programs add contexts in this way, and say later whom they believe.
                warnings.append(
                    "this machine does not trust the members' CA: commands will refuse them without --ca; "
                        + "`context add --fingerprint` stores the CA")
            } else if !survey.strangers.isEmpty {
                try compare(survey.strangers, expected, arguments, terminal)
                try await ContextTrust.keep(survey.strangers, in: kept, for: endpoints)
                entry.authorityFile = kept
            }
        }
        file.entries.append(entry)
        try file.save(contexts)
        var result = outcome("context \"\(name)\" is added", entry)
        result.warnings = warnings
        return result
    }

    private func outcome(_ text: String, _ entry: ClusterContext) -> OperationResult {
        OperationResult(
            text: text,
            data: .record([("name", .string(entry.name)), ("ca", .optional(entry.authorityFile))]), names: [entry.name])
    }

    private func fingerprints(_ arguments: ParsedArguments, _ endpoints: [String]) throws(BastionError) -> [String] {
        var all: [String] = []
        for text in arguments.list("fingerprint") { all.append(try ContextTrust.fingerprint(text)) }
        guard all.isEmpty || arguments.text("ca") == nil else { throw BastionError(.usage, "give either --ca or --fingerprint") }
        guard all.isEmpty || endpoints.contains(where: { $0.hasPrefix("https://") }) else {
            throw BastionError(.usage, "--fingerprint is for https:// addresses")
        }
        return all
    }

    /// Nobody is believed without a word of the operator.
    private func compare(
        _ strangers: [ContextTrust.Stranger], _ expected: [String], _ arguments: ParsedArguments, _ terminal: Terminal
    ) throws(BastionError) {
        let shown = strangers.map { "CA SHA-256 \($0.fingerprint)\n  shown by \($0.places.joined(separator: ", "))" }
            .joined(separator: "\n")
        let advice = "`pgbastion doctor security` on a member shows the correct fingerprint"
        if !expected.isEmpty {
            guard strangers.allSatisfy({ expected.contains($0.fingerprint) }) else {
                throw BastionError(
                    .preconditionFailed, "the authority is not the expected one",
                    detail: "\(shown)\nexpected SHA-256 \(expected.joined(separator: " or "))", hint: advice)
            }
            return
        }
        guard !arguments.flag("yes") else {
            throw BastionError(
                .usage, "the CA is not trusted, and prompting is not possible: pass --fingerprint or --ca", detail: shown,
                hint: advice)
        }
        terminal.note("This machine does not trust the certificate's CA:\n\(shown)\n\(advice).")
        terminal.writeError("Does it match, and do you trust it? [y/N] ")
        let answer = (terminal.readLine() ?? "").lowercased()
        guard answer == "y" || answer == "yes" else {
            throw BastionError(.notConfirmed, "the CA was not confirmed", detail: "No context was added.")
        }
    }
}
