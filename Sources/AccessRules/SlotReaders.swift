/// The functions and views of one database that read a logical slot, directly or through others, and who can use them (PX19).
package struct SlotReaders: Sendable, Hashable, Codable {
    package var database: String
    /// In lower case, of letters, digits and underscores. nil: any statement may lead to one.
    package var names: [String]?
    /// Those that can log in; nil stands for all.
    private var roles: [String]?

    package init(database: String, names: [String]?, roles: [String]?) {
        (self.database, self.names, self.roles) = (database, names, roles)
    }

    package func concerns(role: String, database: String) -> Bool { self.database == database && roles?.contains(role) != false }
}
