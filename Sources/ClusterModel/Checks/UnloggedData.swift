/// AG28: the contents of unlogged tables and sequences. They exist only on the primary, and any start as a standby empties them.
package enum UnloggedData {
    /// The managed setting by which an operator gives them up, for the whole cluster.
    package static let setting: String = "cluster.unlogged_tables"
    package static let checkID: String = "no_unlogged_data"
    /// Limit: names in a report or a message.
    package static let maximumNames: Int = 5

    package static let declaration: String = "`pgbastion pgconfig set \(setting)=disposable`"

    package static func isDisposable(parameters: [String: String]?) -> Bool { parameters?[setting]?.lowercased() == "disposable" }

    package static func list(names: [String]) -> String {
        names.prefix(maximumNames).joined(separator: ", ") + (names.count > maximumNames ? " and others" : "")
    }

    /// - Parameter names: As `list` gives them.
    package static func refusal(names: String, overridable: Bool) -> BastionError {
        .refusal(
            checkID, "a change of the primary would empty the unlogged relations \(names)",
            "make them logged or truncate them, or declare all unlogged tables disposable with \(declaration)", overridable: overridable)
    }
}
