import ClusterModel
import ConfigFiles

/// Takes `FreeText` out of the daemon's answers by their structure, and remembers it, so that logs can be searched for it.
struct BundleRedaction {
    private var words: Set<String> = []

    mutating func note(_ found: [String]) { words.formUnion(found) }

    /// Limit: a short or ordinary word would match unrelated text in every file.
    ///
    /// - Parameter names: Values that the bundle shows anyway, such as the cluster's name.
    func distinctiveWords(except names: [String]) -> [String] {
        words.subtracting(names).filter(Redactor.isDistinctive).sorted()
    }

    mutating func redact(_ json: JSONValue) -> JSONValue {
        if let elements = json.elements { return .array(elements.map { redact($0) }) }
        guard let members = json.members else { return json }
        let setting: String? = json["setting"]?.string
        let isFreeKey: Bool = json["key"]?.string.map(ConfigurationKey.freeTextNames.contains) ?? false
        return .object(
            members.map { member -> JSONValue.Member in
                let value: JSONValue
                switch member.name {
                case "parameters" where member.value.members != nil: value = .object(redact(settings: member.value.members ?? []))
                case "wanted" where setting != nil, "actual" where setting != nil: value = redact(member.value, ofSetting: setting ?? "")
                // The message of a waiting run can quote its parameters and commands.
                case "instruction" where json["runbook"] != nil: value = .string(Redactor.mark)
                // A node of an earlier release reports its commands.
                case "value" where isFreeKey, "values" where isFreeKey: value = Self.withoutValues(member.value)
                default: value = redact(member.value)
                }
                return .init(name: member.name, value: value)
            })
    }

    private mutating func redact(settings: [JSONValue.Member]) -> [JSONValue.Member] {
        settings.map { .init(name: $0.name, value: redact($0.value, ofSetting: $0.name)) }
    }

    private mutating func redact(_ json: JSONValue, ofSetting name: String) -> JSONValue {
        guard let value = json.string else { return json }
        if FreeText.archived(setting: name, value: value) != value {
            note(PostgresParameterRules.isCommand(name: name) ? FreeText.words(ofCommand: value) : FreeText.words(of: value))
        }
        return .string(FreeText.shown(setting: name, value: value))
    }

    private static func withoutValues(_ json: JSONValue) -> JSONValue {
        if let elements = json.elements { return .array(elements.map(withoutValues)) }
        guard let members = json.members else { return json.string == nil ? json : .string(Redactor.mark) }
        return .object(members.map { $0.name == "value" ? .init(name: $0.name, value: withoutValues($0.value)) : $0 })
    }
}
