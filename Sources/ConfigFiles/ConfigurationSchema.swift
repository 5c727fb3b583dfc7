import ClusterModel

/// The JSON Schema (draft 2020-12) of the file, made from the keys the reader asks for.
///
/// It says what one value alone can tell. Relations between keys, ranges of durations, and files that are named are checked
/// by the reader only: `config validate` has the last word.
package enum ConfigurationSchema {
    package static let dialect = "https://json-schema.org/draft/2020-12/schema"

    /// The schema as text, indented, with a newline at its end.
    package static var text: String { document.indentedText + "\n" }

    static var document: JSONValue {
        let description =
            "Configuration of one pgbastion node, version \(NodeConfiguration.supportedVersion). Relations between keys are "
            + "checked by `pgbastion config validate`."
        let head: JSONValue = ["$schema": .string(dialect), "title": "pgbastion.yaml", "description": .string(description)]
        return head.adding(section("", ConfigurationKey.all))
    }

    /// The schema of the mapping at `path`; empty for the whole file.
    private static func section(_ path: String, _ keys: [ConfigurationKey]) -> JSONValue {
        let prefix = path.isEmpty ? "" : path + "."
        var names: [String] = []
        for key in keys where key.name.hasPrefix(prefix) {
            let name = String(key.name.dropFirst(prefix.count).prefix { $0 != "." })
            if !names.contains(name) { names.append(name) }
        }
        let properties = names.map { name -> JSONValue.Member in
            guard let key = keys.first(where: { $0.name == prefix + name }) else {
                var inner = section(prefix + name, keys)
                inner.setMember("type", .array(["object", "null"]))
                return .init(name: name, value: inner)
            }
            return .init(name: name, value: value(key))
        }
        let required = names.filter { name in
            keys.contains { $0.traits.contains(.required) && ($0.name == prefix + name || $0.name.hasPrefix(prefix + name + ".")) }
        }
        let schema: JSONValue = ["type": "object", "additionalProperties": .bool(false), "properties": .object(properties)]
        return required.isEmpty ? schema : schema.adding(["required": .array(required.map { .string($0) })])
    }

    private static func value(_ key: ConfigurationKey) -> JSONValue {
        if let replacement = key.replacement {
            return ["description": .string("Has no effect: \(replacement)."), "deprecated": .bool(true)]
        }
        let description: JSONValue = ["description": .string("\(key.help): \(key.expected)")]
        let element = form(key.form)
        if key.isList { return description.adding(["anyOf": .array([element, ["type": "array", "items": element]])]) }
        let schema = description.adding(element)
        return ConfigurationReference.defaults[key.name].flatMap(key.form.typed).map { schema.adding(["default": $0]) } ?? schema
    }

    private static func form(_ form: ValueForm) -> JSONValue {
        switch form {
        // A plain scalar is read as text, whatever a YAML parser makes of it.
        case .text: ["type": .array(["string", "number", "boolean"])]
        case .flag: ["type": "boolean"]
        case .customTags: ["type": .array(["object", "null"]), "additionalProperties": Self.form(.text)]
        case .constantFlag(let only): ["const": .bool(only)]
        case .integer(let range): number("integer", range)
        case .number(let range): number("number", range)
        case .duration:
            ["anyOf": .array([["const": .integer(0)], ["type": "string", "pattern": .string(TypedQuantity.durationPattern)]])]
        case .size: size("^\(TypedQuantity.sizePattern)$")
        case .rate: size("^(unlimited|\(TypedQuantity.sizePattern))$")
        case .choice(let names): ["enum": .array(names.map { .string($0) })]
        // What a YAML parser takes for a number (`name: 1`) is a text here.
        case .pattern(let expression): ["type": .array(["string", "number"]), "pattern": .string(expression)]
        case .method: method
        case .settings: ["type": "object", "additionalProperties": ["type": .array(["string", "number", "boolean"])]]
        }
    }

    private static let method: JSONValue = {
        let text: JSONValue = ["type": .array(["string", "number", "boolean"])]
        let words: JSONValue = ["anyOf": .array([text, ["type": "array", "items": text]])]
        let fields: JSONValue = [
            "name": text, "source": text, "command": words, "time_limit": form(.duration), "restore_command": text,
        ]
        let names = (CopyMethod.presetNames + [CopyMethod.nothingElse.name]).map { JSONValue.string($0) }
        let mapping: JSONValue = [
            "type": "object", "additionalProperties": .bool(false), "required": .array(["name"]), "properties": fields,
        ]
        return ["anyOf": .array([["enum": .array(names)], mapping])]
    }()

    private static func number(_ type: String, _ range: ClosedRange<Int>) -> JSONValue {
        ["type": .string(type), "minimum": .integer(range.lowerBound), "maximum": .integer(range.upperBound)]
    }

    private static func size(_ pattern: String) -> JSONValue {
        ["anyOf": .array([["type": "integer", "minimum": .integer(0)], ["type": "string", "pattern": .string(pattern)]])]
    }
}

extension ValueForm {
    /// A default as the schema's `default`; nil when it is no value of this form.
    fileprivate func typed(_ text: String) -> JSONValue? {
        switch self {
        case .flag, .constantFlag: .bool(text == "true")
        case .customTags: nil
        case .integer, .number: Int(text).map { .integer($0) }
        case .settings: nil
        case .size, .rate: Int(text).map { .integer($0) } ?? .string(text)
        case .text, .duration, .choice, .pattern, .method: .string(text)
        }
    }
}
