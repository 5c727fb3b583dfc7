import ClusterModel
import Operations

/// `--filter PATH=VALUE`: keeps the rows of the lists in `data` that match.
struct RowFilter: Sendable, Equatable {
    private var path: ValuePath
    private var expected: String

    /// nil when `text` is not `PATH=VALUE`.
    init?(_ text: String) {
        guard let sign = text.lastIndex(of: "="), let path = ValuePath(String(text[..<sign]), syntax: .field) else { return nil }
        self.path = path
        expected = String(text[text.index(after: sign)...])
    }

    func applied(to data: JSONValue) -> JSONValue {
        guard case .object(let members) = data else { return data }
        return .object(
            members.map { member in
                guard let rows = member.value.elements, rows.contains(where: { $0.members != nil }) else {
                    return member
                }
                let kept = rows.filter { row in
                    path.values(in: row).contains { ValuePath.plainText($0) == expected }
                }
                return JSONValue.Member(name: member.name, value: .array(kept))
            })
    }
}
