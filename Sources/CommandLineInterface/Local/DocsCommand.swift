import ClusterModel
import FoundationEssentials
import Glibc
import Host
import Operations

/// `docs man|markdown|openapi|schemas|configuration [--out DIR]`: the generated reference.
package struct DocsCommand: TreeCommand {
    var tree = CommandTree.empty
    /// The OpenAPI document; the surface that has the routes gives it.
    private let openAPI: (@Sendable () -> String)?
    private let configuration: @Sendable () -> ConfigurationTexts

    package init(
        openAPI: (@Sendable () -> String)? = nil,
        configuration: @escaping @Sendable () -> ConfigurationTexts = { ConfigurationTexts() }
    ) {
        self.openAPI = openAPI
        self.configuration = configuration
    }

    private enum Form: String, CaseIterable { case man, markdown, openapi, schemas, configuration }

    package let definition = OperationDefinition.local(
        "docs", "write the reference: manual pages, Markdown, OpenAPI, JSON Schemas",
        discussion: "Without --out, prints the document, or the file names if there are several.",
        parameters: [
            ParameterDefinition(
                name: "form", kind: .choice, help: "what to write", isRequired: true, position: 0,
                choices: Form.allCases.map(\.rawValue)),
            ParameterDefinition(name: "out", kind: .text, help: "directory to write to; created if missing"),
        ],
        examples: ["pgbastion docs man --out /usr/local/share/man/man8", "pgbastion docs schemas --out schemas"],
        errorCodes: [.io])

    package func run(_ arguments: ParsedArguments, terminal: Terminal) async throws(BastionError) -> OperationResult {
        guard let form = Form(rawValue: arguments.text("form") ?? "") else {
            throw BastionError(.usage, "unknown form \"\(arguments.text("form") ?? "")\"")
        }
        let files = try files(form)
        guard let folder = arguments.text("out") else {
            if files.count == 1 {
                terminal.write(files[0].text)
                return .printed(0)
            }
            return outcome(files.map(\.path), text: files.map(\.path).joined(separator: "\n"))
        }
        try Self.write(files, to: folder)
        return outcome(files.map { folder + "/" + $0.path }, text: "\(files.count) files in \(folder)")
    }

    /// What one form consists of, sorted by path.
    private func files(_ form: Form) throws(BastionError) -> [DocumentFile] {
        switch form {
        case .man: return ManualPages(tree: tree, configurationKeys: configuration().keys).files
        case .markdown:
            let page = configuration().page
            return MarkdownReference(tree: tree).files + (page.isEmpty ? [] : [DocumentFile("configuration.md", page)])
        case .configuration: return [DocumentFile("pgbastion.yaml.example", configuration().example)]
        case .schemas: return ResultSchemas.files(tree)
        case .openapi:
            guard let openAPI else { throw BastionError(.usage, "this program has no routes to describe") }
            return [DocumentFile("openapi.json", (try JSONParser.parse(Array(openAPI().utf8))).indentedText + "\n")]
        }
    }

    private func outcome(_ paths: [String], text: String) -> OperationResult {
        OperationResult(
            text: text, data: .record([("files", .array(paths.map { .string($0) }))]), names: paths)
    }

    private static func write(_ files: [DocumentFile], to folder: String) throws(BastionError) {
        try DurableFiles.makeDirectories(folder, mode: 0o777)
        for file in files { try DurableFiles.writeInPlace(Array(file.text.utf8), to: folder + "/" + file.path) }
    }
}
