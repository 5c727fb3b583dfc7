import ClusterModel
import Operations

/// Checks values as people type them.
enum ValueText {
    /// Why `text` is no value of this kind; nil when it is one.
    static func complaint(_ text: String, for argument: ParameterDefinition) -> String? {
        switch argument.kind {
        case .integer:
            Int64(text) == nil ? "it must be a whole number" : nil
        case .duration:
            DurationValue(text) == nil ? "it must be a duration such as 500ms, 30s, 5m, 2h or 7d" : nil
        case .size:
            SizeValue(text) == nil ? "it must be a size such as 512KiB, 10MiB, 1GiB, or plain bytes" : nil
        case .choice:
            argument.choices.contains(text) ? nil : "it must be one of \(argument.choices.joined(separator: ", "))"
        case .nodeName:
            NodeName.isValid(text)
                ? nil : "it must be a node name: \(NodeName.form)"
        case .text, .name, .address, .flag, .textList:
            nil
        }
    }
}
