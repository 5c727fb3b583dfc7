/// A row of `pg_settings`, for the settings of extensions: `postgres -C` loads no library and takes any value for them.
///
/// - Source: PostgreSQL manual, "Parameter Names and Values".
package struct SettingDefinition: Sendable, Hashable {
    package var context: String
    package var type: String
    package var unit: String?
    package var minimum: String?
    package var maximum: String?
    package var choices: [String] = []

    package init(context: String, type: String) {
        self.context = context
        self.type = type
    }

    /// Why PostgreSQL would reject `value`; nil if it would not.
    package func problem(with value: String) -> String? {
        guard context != "internal" else { return "it cannot be changed" }
        switch type {
        case "bool": return Self.isBoolean(value) ? nil : "the value must be on or off"
        case "enum":
            // An enumeration may have unlisted synonyms of on and off.
            let isListed: Bool = choices.contains { $0.lowercased() == value.lowercased() }
            let isSynonym: Bool = choices.contains { Self.isBoolean($0) } && Self.isBoolean(value)
            return isListed || isSynonym ? nil : "the value must be one of \(choices.joined(separator: ", "))"
        case "integer", "real":
            guard let minimum, let maximum, let lowest = Double(minimum), let highest = Double(maximum) else { return nil }
            let number: Double? = Self.number(value, unit: unit, assuming: unit).map { type == "integer" ? $0.rounded() : $0 }
            if let number, number >= lowest, number <= highest { return nil }
            return "the value must be a number from \(minimum) to \(maximum)\(unit.map { " (\($0))" } ?? "")"
        default: return nil
        }
    }

    /// `text` converted to `unit`; nil if it is no number, or has a unit of another kind.
    ///
    /// - Parameter assumed: The unit of a bare number.
    static func number(_ text: String, unit: String?, assuming assumed: String?) -> Double? {
        let compact: String = text.filter { $0 != " " }
        let given: String? = Double(compact) == nil ? String(compact.reversed().prefix { $0.isLetter }.reversed()) : nil
        guard let number = Double(compact.dropLast(given?.count ?? 0)) else { return nil }
        guard let from = given ?? assumed else { return number }
        for factors in [bytes, microseconds] {
            if let source = factors[from], let target = unit.flatMap({ factors[$0] }) { return number * source / target }
        }
        return given == nil ? number : nil
    }

    private static let bytes: [String: Double] = ["B": 1, "kB": 1024, "8kB": 8192, "MB": 0x1p20, "GB": 0x1p30, "TB": 0x1p40]
    private static let microseconds: [String: Double] = ["us": 1, "ms": 1e3, "s": 1e6, "min": 6e7, "h": 3.6e9, "d": 8.64e10]

    private static func isBoolean(_ text: String) -> Bool {
        let words: [String] = ["on", "off", "true", "false", "yes", "no", "1", "0"]
        return !text.isEmpty && words.count { $0.hasPrefix(text.lowercased()) } == 1
    }
}
