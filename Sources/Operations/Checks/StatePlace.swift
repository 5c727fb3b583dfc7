import ClusterModel

/// A place in a state document. Values are read from it by their names in the contract, each with its type; what is missing, null
/// or marked as unknown ends the check that needs it.
///
/// `StateDocument` itself cannot say "unknown": documents of tests, simulations and other versions need not be complete.
package struct StatePlace {
    let value: JSONValue
    /// Empty for the document itself, `nodes[name=node2]` for a node.
    let path: String

    package init(_ value: JSONValue, path: String = "") {
        self.value = value
        self.path = path
    }

    func path(of field: String) -> String { path.isEmpty ? field : "\(path).\(field)" }
    /// Of a node or member, for people.
    var name: String { string("name") ?? string("address") ?? "a node" }

    // MARK: Reading

    /// nil: not there, null, or marked as unknown.
    package func find(_ field: String) -> JSONValue? {
        var found: JSONValue? = value
        for key in field.split(separator: ".") { found = found?[String(key)] }
        return found == .null || found?["unknown"] != nil ? nil : found
    }

    package func string(_ field: String) -> String? { find(field)?.string }
    /// Known, and true.
    package func isTrue(_ field: String) -> Bool { find(field) == .bool(true) }
    /// Known, and false.
    package func isFalse(_ field: String) -> Bool { find(field) == .bool(false) }

    func flag(_ field: String) throws(CheckEnd) -> Bool { try read(field) { $0 == .bool(true) ? true : $0 == .bool(false) ? false : nil } }
    func text(_ field: String) throws(CheckEnd) -> String { try read(field, \.string) }
    func whole(_ field: String) throws(CheckEnd) -> Int64 { try read(field, \.integer) }
    func size(_ field: String) throws(CheckEnd) -> SizeValue {
        try read(field) { $0.integer.flatMap { UInt64(exactly: $0) }.map { SizeValue(bytes: $0) } }
    }
    func seconds(_ field: String) throws(CheckEnd) -> Double {
        try read(field) { if case .number(let text) = $0 { Double(text) } else { nil } }
    }
    func places(_ field: String) throws(CheckEnd) -> [StatePlace] {
        guard let places = list(field) else { throw .unknown(path(of: field)) }
        return places
    }

    package func node(_ name: String?) -> StatePlace? { name == nil ? nil : list("nodes")?.first { $0.string("name") == name } }

    /// The elements of a list, each by its name.
    func list(_ field: String) -> [StatePlace]? {
        find(field)?.elements?.map { StatePlace($0, path: "\(path(of: field))[name=\($0["name"]?.string ?? "")]") }
    }

    private func read<Value>(_ field: String, _ convert: (JSONValue) -> Value?) throws(CheckEnd) -> Value {
        guard let value = find(field).flatMap(convert) else { throw .unknown(path(of: field)) }
        return value
    }

    // MARK: Results

    func pass(_ field: String, _ message: String, actual: String? = nil) -> ConditionResult {
        ConditionResult(.pass, path: path(of: field), actual: actual ?? shown(field), message)
    }

    func fail(_ field: String, _ message: String, actual: String? = nil, expected: String) -> ConditionResult {
        ConditionResult(.fail, path: path(of: field), actual: actual ?? shown(field), expected: expected, message)
    }

    func judge(_ field: String, _ holds: Bool, _ message: String, or problem: String, expected: String) -> ConditionResult {
        holds ? pass(field, message) : fail(field, problem, expected: expected)
    }

    /// The result of one of the `ChangeChecks`, which decided by `field`.
    func result(_ field: String, objection: BastionError?, _ message: String, expected: String) -> ConditionResult {
        guard let objection else { return pass(field, message) }
        return fail(field, objection.checks.first?.actual ?? objection.message, expected: expected)
    }

    /// The field must be `wanted`; else `problem` says what that means.
    func must(_ field: String, be wanted: Bool, _ message: String? = nil, or problem: String) throws(CheckEnd) -> ConditionResult {
        judge(
            field, try flag(field) == wanted, message ?? "`\(path(of: field))` is \(wanted)", or: problem, expected: "be \(wanted)")
    }

    private func shown(_ field: String) -> String? {
        guard let value = find(field), value.elements == nil, value.members == nil else { return nil }
        return StateText.plainText(value)
    }
}
