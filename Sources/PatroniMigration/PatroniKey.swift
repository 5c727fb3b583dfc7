import ClusterModel

/// One key of Patroni's configuration.
struct PatroniKey: Sendable {
    package let path: [String]
    package let value: JSONValue
    let isDynamic: Bool

    package var name: String { path.joined(separator: ".") }
    package var text: String { value.scalarText ?? "" }

    /// The keys below `value`. A list is one key, and so is a slot.
    static func all(in value: JSONValue, isDynamic: Bool, at path: [String] = []) -> [PatroniKey] {
        let isSlot: Bool = path.count == 2 && path[0] == "slots"
        guard let members = value.members, !isSlot else {
            return path.isEmpty ? [] : [PatroniKey(path: path, value: value, isDynamic: isDynamic)]
        }
        return members.flatMap { all(in: $0.value, isDynamic: isDynamic, at: path + [$0.name]) }
    }
}

/// What becomes of a key. The note never contains its value.
struct KeyVerdict: Sendable {
    /// In the order of the report.
    enum Status: String, Sendable, CaseIterable {
        case unsupported
        case carriedOver = "carried_over"
        case notNeeded = "not_needed"

        var title: String { rawValue.replacing("_", with: " ") }
    }

    let status: Status
    package let note: String
    package var settings: [ConfigurationDraft.Setting] = []

    static func unsupported(_ note: String) -> KeyVerdict { KeyVerdict(status: .unsupported, note: note) }
    static func notNeeded(_ note: String) -> KeyVerdict { KeyVerdict(status: .notNeeded, note: note) }
    /// It is already in the configuration, or stays in effect without it.
    static func kept(_ note: String) -> KeyVerdict { KeyVerdict(status: .carriedOver, note: note) }

    static func carried(_ settings: ConfigurationDraft.Setting..., remark: String? = nil) -> KeyVerdict {
        let keys: String = settings.map(\.key).joined(separator: ", ")
        return KeyVerdict(status: .carriedOver, note: keys + (remark.map { "; " + $0 } ?? ""), settings: settings)
    }

    static let unknown: KeyVerdict = .unsupported("pgbastion does not know this key")
}
