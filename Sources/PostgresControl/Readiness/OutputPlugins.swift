import ClusterModel
import Host

/// SE13: which output plugins a server could load. Advancing a slot's copy loads none, so it proves nothing.
struct OutputPlugins: Sendable {
    /// One row. Minor releases before 14.24, 15.19, 16.15, 17.11 and 18.6 have no `output_plugin_libraries`.
    static let question: String = """
        SELECT setting, current_setting('dynamic_library_path'), current_setting('output_plugin_libraries', true)
        FROM pg_config WHERE name = 'PKGLIBDIR'
        """
    private static let installation: String = "output plugin \""
    private static let permission: String = "the permission for output plugin \""

    private let libraries: LibrarySearch
    /// nil: all are allowed.
    private let allowed: [String]?

    /// - Parameter row: The answer to `question`.
    init(row: [String?], dataDirectory: String) {
        libraries = LibrarySearch(libraryDirectory: row[0] ?? "", searchPath: row[1] ?? "", dataDirectory: dataDirectory)
        allowed = row[2]?.split(separator: ",").map { String($0.filter { $0 != "\"" }).trimmedLine }
    }

    /// Of a primary: what its slots need. What it lacks itself is no reason to bar a replica.
    func offered(to slots: [SlotFacts]) -> [String: String] {
        var values: [String: String] = [:]
        for plugin in Set(slots.filter { $0.isTemporary != true && $0.walStatus != "lost" }.compactMap(\.plugin)) where has(plugin) {
            values[Self.installation + plugin + "\""] = "installed"
            if allows(plugin) { values[Self.permission + plugin + "\""] = "granted" }
        }
        return values
    }

    /// Of a replica: by plugin, why it cannot do what the primary has offered.
    func differences(from primary: [String: String]) -> [String: String] {
        var found: [String: String] = [:]
        for name in primary.keys where name.hasPrefix(Self.installation) {
            let plugin: String = String(name.dropFirst(Self.installation.count).dropLast())
            if !has(plugin) {
                found[plugin] = "\(name) differs: not installed here, installed on the primary"
            } else if !allows(plugin), primary[Self.permission + plugin + "\""] != nil {
                found[plugin] = "\(name) differs: missing from output_plugin_libraries here, allowed on the primary"
            }
        }
        return found
    }

    private func has(_ plugin: String) -> Bool { libraries.missing(list: plugin, setting: "").isEmpty }
    private func allows(_ plugin: String) -> Bool { allowed?.contains(plugin) ?? true }
}
