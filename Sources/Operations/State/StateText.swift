import ClusterModel

/// Values of the state document as text.
enum StateText {
    static func plainText(_ value: JSONValue) -> String {
        switch value {
        case .null: "null"
        case .bool(let flag): flag ? "true" : "false"
        case .number(let text), .string(let text): text
        case .array(let elements): elements.map(plainText).joined(separator: ",")
        case .object: "an object"
        }
    }

    /// `PATH  VALUE` of everything in `value`.
    static func leaves(of value: JSONValue, at path: String, into lines: inout [String]) {
        switch value {
        case .object(let members):
            for member in members { leaves(of: member.value, at: path.isEmpty ? member.name : "\(path).\(member.name)", into: &lines) }
        case .array(let elements) where elements.contains { $0.members != nil }:
            for (position, element) in elements.enumerated() {
                let selector = element["name"]?.string.map { "name=\($0)" } ?? "\(position)"
                leaves(of: element, at: "\(path)[\(selector)]", into: &lines)
            }
        default: lines.append("\(path)  \(plainText(value))")
        }
    }
}
