import ClusterModel
import Host
import Operations

/// The local commands about runbook files and state documents.
extension OperationDefinition {
    package static let runbookFileCommands: [OperationDefinition] = [
        runbookList, runbookShow, runbookDocs, runbookLint, runbookSchema, stateDiff, stateSchema,
    ]

    static let runbookDirectory = ParameterDefinition(
        name: "dir", kind: .text, help: "look for runbooks here first", example: "./runbooks")
    static let runbookName = ParameterDefinition(
        name: "name", kind: .text, help: "name of the runbook", isRequired: true, position: 0, example: "switchover")

    package static let runbookList = OperationDefinition.local(
        "runbook.list", "list the available runbooks",
        discussion: """
            Searches --dir, /etc/pgbastion/runbooks.d, the shipped runbooks, and runbooks/ in the current directory. The first
            file of a name wins, and is marked if it hides another.
            """,
        parameters: [runbookDirectory], examples: ["pgbastion runbook list", "pgbastion runbooks"], aliases: ["runbook", "runbooks"],
        risk: .reads)

    package static let runbookShow = OperationDefinition.local(
        "runbook.show", "print a runbook", parameters: [runbookName, runbookDirectory],
        examples: ["pgbastion runbook show switchover"], risk: .reads, errorCodes: [.notFound])

    package static let runbookDocs = OperationDefinition.local(
        "runbook.docs", "print a runbook as a page of documentation", parameters: [runbookName, runbookDirectory],
        examples: ["pgbastion runbook docs switchover > switchover.md"], risk: .reads, errorCodes: [.notFound, .invalidData])

    package static let runbookLint = OperationDefinition.local(
        "runbook.lint", "check runbooks for errors",
        discussion: """
            Checks everything that needs no cluster, and reports line and column. Exits with status 65 on errors, and with --strict, 2
            on warnings. Without FILE, all runbooks are checked. Files named NAME.test.yaml are read as scenario tests.
            """,
        parameters: [
            ParameterDefinition(
                name: "files", kind: .textList, help: "files or directories to check", position: 0, example: "runbooks/switchover.yaml"),
            ParameterDefinition(name: "strict", kind: .flag, help: "fail on warnings too"),
            ParameterDefinition(name: "guide", kind: .text, help: "operations guide whose anchors metadata.guide must name"),
            runbookDirectory,
        ],
        examples: ["pgbastion runbook lint", "pgbastion runbook lint site/ --strict", "pgbastion runbook lint -o github"],
        errorCodes: [.invalidData, .notFound], extraFormats: ["text", "github"])

    package static let runbookSchema = OperationDefinition.local(
        "runbook.schema", "print the JSON Schema of runbooks",
        discussion: "Draft 2020-12, for editors. `runbook lint` checks more.", examples: ["pgbastion runbook schema > runbook.schema.json"])

    package static let stateDiff = OperationDefinition.local(
        "state.diff", "compare two state documents",
        parameters: [
            ParameterDefinition(
                name: "before", kind: .text, help: "file, or builtin:NAME", isRequired: true, position: 0, example: "builtin:healthy-3"),
            ParameterDefinition(
                name: "after", kind: .text, help: "file, or builtin:NAME", isRequired: true, position: 1, example: "builtin:lagging"),
        ],
        examples: ["pgbastion state diff before.json after.json", "pgbastion state diff builtin:healthy-3 builtin:lagging"],
        risk: .reads, errorCodes: [.invalidData, .notFound])

    package static let stateSchema = OperationDefinition.local(
        "state.schema", "print the JSON Schema of state documents", examples: ["pgbastion state schema"])
}
