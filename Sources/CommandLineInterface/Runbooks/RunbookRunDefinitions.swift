import ClusterModel
import Operations

/// The commands that plan, run and test runbooks.
extension OperationDefinition {
    package static let runbookRunCommands: [OperationDefinition] = [
        runbookPlan, runbookRun, runbookResume, runbookRollback, runbookAbort, runbookStatus, runbookHistory, runbookExport, runbookUnlock,
        runbookTest,
    ]

    private static let parameters = ParameterDefinition(
        name: "param", kind: .textList, help: "NAME=VALUE of a parameter; may be repeated", example: "target=node2")
    private static let parameterFile = ParameterDefinition(name: "params_file", kind: .text, help: "parameters as a JSON object")
    private static let yes = ParameterDefinition(name: "yes", kind: .flag, help: "answer y/N questions with y")
    private static let confirm = ParameterDefinition(name: "confirm", kind: .textList, help: "text for a typed question; may be repeated")
    private static let report = ParameterDefinition(
        name: "report", kind: .textList, help: "FORMAT=FILE with json, junit, markdown or github; - is standard output",
        example: "junit=run.xml"
    )
    private static let allowExec: ParameterDefinition = ParameterDefinition(
        name: "allow_exec", kind: .flag, help: "let manual steps run their `exec` programs")
    private static let ssh: ParameterDefinition = ParameterDefinition(
        name: "ssh", kind: .flag, help: "work on the nodes' machines, as root, through ssh")
    private static let on: ParameterDefinition = ParameterDefinition(
        name: "on", kind: .nodeName, help: "with --ssh: run as if on this node's machine; needs no context")
    private static let sshHost: ParameterDefinition = ParameterDefinition(
        name: "ssh_host", kind: .textList, help: "NODE=DESTINATION, or a pattern with {node} or {address}; may be repeated",
        example: "admin@{node}")
    private static let failOnFindings: ParameterDefinition = ParameterDefinition(
        name: "fail_on_findings", kind: .flag, help: "exit with status 2 if the run succeeds but has findings")
    private static let runID = ParameterDefinition(name: "run", kind: .text, help: "id of the run", isRequired: true, position: 0)

    package static let runbookPlan = OperationDefinition.local(
        "runbook.plan", "show what a runbook would do, and whether it could",
        discussion: """
            Checks, steps with what they change, and the state afterwards, simulated from the live state, a file or
            builtin:NAME. A live plan really runs the read-only steps that precede the first change, and checks the
            machines, files and API token that the steps need. Exits with status 3 if a
            precondition blocks, and 2 if a step would fail or the outcome is uncertain.
            """,
        parameters: [
            runbookName, parameters, parameterFile,
            ParameterDefinition(
                name: "state", kind: .text, help: "live, a file, or builtin:NAME", defaultText: "live", example: "builtin:healthy-3"),
            ParameterDefinition(name: "out", kind: .text, help: "write the plan to this file, for `runbook run --plan`"),
            ParameterDefinition(name: "timestamps", kind: .flag, help: "with times"), ssh, sshHost, on, runbookDirectory,
        ],
        examples: [
            "pgbastion runbook plan switchover -p target=node2",
            "pgbastion runbook plan switchover -p target=node2 --state builtin:healthy-3",
        ],
        errorCodes: [.notFound, .invalidData, .preconditionFailed, .usage], isConnected: true)

    package static let runbookRun = OperationDefinition.local(
        "runbook.run", "run a runbook, with journal and lock",
        discussion: """
            Ctrl-C stops the run after the current operation and runs the steps under `always`. Continue a stopped or waiting run
            with `runbook resume`. --sandbox runs it on a temporary cluster on this machine instead.
            """,
        parameters: [
            runbookName, parameters, parameterFile,
            ParameterDefinition(name: "plan", kind: .text, help: "refuse if this saved plan is out of date"),
            ParameterDefinition(name: "dry_run", kind: .flag, help: "as `runbook plan` on the live state"),
            ParameterDefinition(name: "step", kind: .flag, help: "ask before each step"), yes, confirm,
            ParameterDefinition(name: "override", kind: .textList, help: "skip this precondition"),
            ParameterDefinition(name: "from", kind: .text, help: "begin at this step; preconditions still count"),
            ParameterDefinition(name: "only", kind: .text, help: "only this step; preconditions still count"),
            ssh, sshHost, on, allowExec, failOnFindings, report,
            ParameterDefinition(name: "sandbox", kind: .flag, help: "run on a temporary cluster"),
            ParameterDefinition(name: "keep", kind: .flag, help: "with --sandbox: leave it running"), runbookDirectory,
        ],
        examples: [
            "pgbastion runbook run switchover -p target=node2 --yes", "pgbastion runbook run switchover -p target=node2 --sandbox",
        ],
        errorCodes: [
            .preconditionFailed, .notConfirmed, .failed, .timeout, .incomplete, .locked, .unavailable, .notFound, .invalidData, .usage,
        ], isConnected: true)

    package static let runbookResume = OperationDefinition.local(
        "runbook.resume", "continue a run after its last completed step",
        discussion: """
            Steps that `always` or a rollback reverted run again first. A failed run needs --retry-step or --skip-step. It works on
            any node. Pass --ssh again if the run had it.
            """,
        parameters: [
            runID, ParameterDefinition(name: "retry_step", kind: .flag, help: "retry the step that failed or whose outcome is unknown"),
            ParameterDefinition(name: "skip_step", kind: .flag, help: "skip that step instead"),
            ParameterDefinition(name: "ack", kind: .text, help: "acknowledge the waiting manual step: STEP, or STEP/ITEM in a loop"),
            ssh, sshHost, allowExec, failOnFindings,
            ParameterDefinition(name: "accept_changes", kind: .flag, help: "continue even if the runbook has changed"), yes, confirm,
            report,
            runbookDirectory,
        ],
        examples: ["pgbastion runbook resume 20260217T020000Z-switchover-1a2b"],
        errorCodes: [.preconditionFailed, .notFound, .locked, .timeout, .incomplete], isConnected: true)

    package static let runbookRollback = OperationDefinition.local(
        "runbook.rollback", "undo the finished steps of a run, the last one first",
        parameters: [runID, ssh, sshHost, yes, report, runbookDirectory],
        examples: ["pgbastion runbook rollback 20260217T020000Z-switchover-1a2b"],
        errorCodes: [.incomplete, .failed, .notFound, .locked], isConnected: true)

    package static let runbookAbort = OperationDefinition.local(
        "runbook.abort", "end a run; the steps under `always` still run",
        parameters: [runID, ssh, sshHost, yes, report, runbookDirectory], examples: ["pgbastion runbook abort 20260217T020000Z-switchover-1a2b"],
        errorCodes: [.incomplete, .failed, .notFound, .locked], isConnected: true)

    package static let runbookStatus = OperationDefinition.local(
        "runbook.status", "show a run: by default the lock holder, or else the newest",
        parameters: [ParameterDefinition(name: "run", kind: .text, help: "id of the run", position: 0)],
        examples: ["pgbastion runbook status"], risk: .reads, errorCodes: [.notFound], isConnected: true)

    package static let runbookHistory = OperationDefinition.local(
        "runbook.history", "list past and current runs", examples: ["pgbastion runbook history"], risk: .reads, isConnected: true)

    package static let runbookExport: OperationDefinition = .local(
        "runbook.export", "write a finished run to a checksummed archive",
        discussion: """
            The tar.gz contains the runbooks, plan, journal, report, the cluster state before and after, and SHA256SUMS. Run this
            on the machine where the run ended.
            """,
        parameters: [runID, ParameterDefinition(name: "out", kind: .text, help: "file to create; default RUN.tar.gz")],
        examples: ["pgbastion runbook export 20260217T020000Z-switchover-1a2b --out change-4711.tar.gz"],
        errorCodes: [.notFound, .preconditionFailed, .locked, .io], isConnected: true)

    package static let runbookUnlock = OperationDefinition.local(
        "runbook.unlock", "release the lock of an abandoned run",
        parameters: [runID, ParameterDefinition(name: "confirm", kind: .text, help: "the run id, if it is still running")],
        examples: ["pgbastion runbook unlock 20260217T020000Z-switchover-1a2b"],
        errorCodes: [.preconditionFailed, .notFound, .noLeader], isConnected: true)

    package static let runbookTest = OperationDefinition.local(
        "runbook.test", "run the scenario cases of runbooks",
        discussion: "On the simulator, without network and in virtual time, or with --on sandbox on real throw-away clusters.",
        parameters: [
            ParameterDefinition(name: "paths", kind: .textList, help: "test files or directories", position: 0, example: "runbooks/tests"),
            ParameterDefinition(name: "on", kind: .choice, help: "where", defaultText: "simulator", choices: ["simulator", "sandbox"]),
            ParameterDefinition(name: "coverage", kind: .flag, help: "warn of coverage gaps in the runbooks under test (RB090)"),
            ParameterDefinition(name: "strict", kind: .flag, help: "with --coverage: a gap is an error"),
            ParameterDefinition(name: "only", kind: .text, help: "only the cases of this runbook"), report, runbookDirectory,
        ],
        examples: ["pgbastion runbook test runbooks/tests", "pgbastion runbook test --coverage --report junit=cases.xml"],
        errorCodes: [.failed, .invalidData, .notFound])
}
