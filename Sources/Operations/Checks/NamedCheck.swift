import ClusterModel

/// One question about a cluster: a pure function of the state document and its arguments.
///
/// `doctor`, runbooks, their plans and `wait` ask the same ones; a runbook can add checks to an operation, never remove them.
package struct NamedCheck: Sendable {
    package let id: String
    /// One line: what is true when it passes.
    package let summary: String
    package let parameters: [ParameterDefinition]
    /// What an operation is refused with when it does not pass.
    package let refusal: ErrorCode
    private let judging: @Sendable (CheckSubject) throws -> ConditionResult

    init(
        _ id: String, _ summary: String, _ parameters: [ParameterDefinition] = [], refusal: ErrorCode = .preconditionFailed,
        _ judging: @escaping @Sendable (CheckSubject) throws -> ConditionResult
    ) {
        self.id = id
        self.summary = summary
        self.parameters = parameters
        self.refusal = refusal
        self.judging = judging
    }

    /// `replica.caught_up (node, max_lag=10MiB, max_age=10s)`
    package var signature: String {
        let list = parameters.map { $0.name + ($0.defaultText.map { "=\($0)" } ?? "") }.joined(separator: ", ")
        return list.isEmpty ? id : "\(id) (\(list))"
    }

    package static let all: [NamedCheck] = cluster + roles + nodes + sites + versions + backups + dataBackups + offline
    private static let byID = Dictionary(all.map { ($0.id, $0) }) { first, _ in first }
    /// What released runbooks call a check. `backup.verified` is doctor's question about the newest backup.
    private static let former = ["backup.verified": "backup.exists"]
    /// Every name that a runbook may use.
    package static let names = all.map(\.id) + former.keys.sorted()
    package static func named(_ id: String) -> NamedCheck? { byID[former[id] ?? id] }

    /// - Parameters:
    ///   - state: A state document, complete or not: what it lacks is unknown, and never passes.
    ///   - arguments: An object; values as a runbook's references give them.
    ///   - contexts: State documents of other clusters, by the name of their context.
    package func judge(
        _ state: JSONValue, _ arguments: JSONValue = .object([]), contexts: [String: JSONValue] = [:]
    ) -> ConditionResult {
        for parameter in parameters where parameter.isRequired && (arguments[parameter.name] ?? .null) == .null {
            return ConditionResult(.unknown, "\(id): argument \(parameter.name) is not known")
        }
        let subject = CheckSubject(check: self, state: StatePlace(state), arguments: arguments, contexts: contexts)
        return CheckSubject.known { try judging(subject) }
    }
}

/// Ends a judgement before its time: what it asks for is not there, or not known.
struct CheckEnd: Error {
    let result: ConditionResult
    static func unknown(_ path: String) -> CheckEnd { CheckEnd(result: ConditionResult(.unknown, path: path, "`\(path)` is not known")) }
}

/// What a check looks at.
struct CheckSubject {
    let check: NamedCheck
    let state: StatePlace
    let arguments: JSONValue
    let contexts: [String: JSONValue]

    // MARK: Arguments

    func text(_ name: String) -> String {
        guard let given = arguments[name], given != .null else {
            return check.parameters.first { $0.name == name }?.defaultText ?? ""
        }
        return StateText.plainText(given)
    }

    func size(_ name: String) throws(CheckEnd) -> SizeValue { try known(name, SizeValue(text(name))) }
    func whole(_ name: String) throws(CheckEnd) -> Int64 { try known(name, Int64(text(name))) }
    func seconds(_ name: String) throws(CheckEnd) -> Double { try known(name, Double(text(name)) ?? DurationValue(text(name))?.seconds) }

    private func known<Value>(_ name: String, _ value: Value?) throws(CheckEnd) -> Value {
        guard let value else { throw .unknown(name) }
        return value
    }

    // MARK: Nodes

    var nodes: [StatePlace] { state.list("nodes") ?? [] }
    /// Members and those who are about to be: a node that was removed does not count.
    var members: [StatePlace] { nodes.filter { $0.string("raft.suffrage") != "none" } }
    var dataNodes: [StatePlace] { members.filter { $0.string("role") != "witness" } }

    /// The node that the argument names; ends as failed when there is none.
    func node(_ argument: String = "node") throws(CheckEnd) -> StatePlace {
        let name = text(argument)
        if let node = state.node(name) { return node }
        let help = NameSuggestion.closest(to: name, among: nodes.map(\.name)).map { "; did you mean \"\($0)\"?" } ?? ""
        throw CheckEnd(
            result: state.fail("nodes[name=\(name)]", "there is no node \"\(VisibleText.line(name))\"\(help)", expected: "be present"))
    }

    func primary() throws(CheckEnd) -> StatePlace {
        guard let node = state.node(try state.text("primary.name")) else { throw .unknown("primary.name") }
        return node
    }

    // MARK: The Raft leader's checks

    var changeChecks: ChangeChecks { ChangeChecks(facts: DocumentFacts(document: state.value).facts) }

    func facts(of node: StatePlace) throws(CheckEnd) -> ClusterFacts.Node {
        guard let facts = DocumentFacts(document: state.value).facts(of: node) else { throw .unknown(node.path(of: "name")) }
        return facts
    }

    // MARK: Several at once

    /// What `judge` says, or why it could not.
    static func known(_ judge: () throws -> ConditionResult) -> ConditionResult {
        do { return try judge() } catch { return (error as? CheckEnd)?.result ?? ConditionResult(.unknown, "\(error)") }
    }

    /// Another check on the same document.
    func ask(_ id: String, _ arguments: [(String, JSONValue)] = []) -> ConditionResult {
        NamedCheck.named(id)?.judge(state.value, .record(arguments)) ?? ConditionResult(.unknown, "there is no check \(id)")
    }

    /// Fails as the first result that fails, is unknown as the first one that is.
    func all(_ results: [ConditionResult], _ message: String) -> ConditionResult {
        results.first { $0.status == .fail } ?? results.first { $0.status == .unknown } ?? ConditionResult(.pass, message)
    }
}
