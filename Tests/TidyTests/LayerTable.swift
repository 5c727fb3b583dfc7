/// Who may import whom: the table of `docs/architecture.md`.
enum LayerTable {
    /// Modules of the system and the toolchain that adapters and what is above them may use.
    static let systemModules: Set<String> = ["Glibc", "Dispatch", "Synchronization"]

    struct Layer {
        let level: Int
        let modules: Set<String>
    }

    private static let nio: Set<String> = ["NIOCore", "NIOPosix"]

    static let layers: [String: Layer] = [
        // A library without state, time or randomness.
        "Digests": Layer(level: 0, modules: ["COpenSSL"]),
        "ClusterModel": Layer(level: 0, modules: ["Digests"]),
        "RaftCore": Layer(level: 0, modules: []),
        "FailoverCore": Layer(level: 1, modules: ["ClusterModel", "Digests"]),
        "NodeCore": Layer(level: 1, modules: ["ClusterModel", "RaftCore", "FailoverCore", "Digests"]),
        // What may be deleted, and what survives a clone.
        "DataCore": Layer(level: 1, modules: ["ClusterModel"]),
        // Decision 0054: one reading of pg_hba.conf for the proxy, the server's node and the commands.
        "AccessRules": Layer(level: 1, modules: ["ClusterModel", "Digests"]),
        // What this program was built from.
        "Operations": Layer(level: 2, modules: ["ClusterModel", "AccessRules", "CEmbedded"]),
        "Runbooks": Layer(level: 2, modules: ["ClusterModel", "Operations", "Digests"]),
        // One library for TLS, hashes and certificates, below all adapters that need it.
        "Secrecy": Layer(level: 2, modules: ["ClusterModel", "Digests", "COpenSSL", "Glibc", "NIOCore", "NIOTLS"]),
        // Files, processes and PostgreSQL's text files, for everything above it.
        "Host": Layer(level: 2, modules: systemModules.union(["ClusterModel", "CLinux", "Subprocess", "SystemPackage"])),
        // The store speaks of nodes and clusters, and digests what it keeps.
        "RaftIO": Layer(
            level: 3,
            modules: nio.union([
                "RaftCore", "ClusterModel", "Secrecy", "Digests", "CSQLite", "CLinux", "NIOFoundationEssentialsCompat",
            ])),
        "PostgresControl": Layer(
            level: 3, modules: ["ClusterModel", "DataCore", "AccessRules", "Digests", "CLibPQ", "CLinux"]),
        // GuardCore is pure and lives in FailoverCore.
        "Guard": Layer(level: 3, modules: ["ClusterModel", "FailoverCore", "CLinux"]),
        // Decision 0051: its own event loops; of SwiftNIO only the byte buffer.
        "ProxyServer": Layer(level: 3, modules: ["ClusterModel", "AccessRules", "Secrecy", "Digests", "CLinux", "NIOCore"]),
        "VirtualIP": Layer(level: 3, modules: ["ClusterModel", "CLinux"]),
        "BackupArchive": Layer(level: 3, modules: ["ClusterModel", "Digests", "CLibArchive", "CLinux"]),
        "ConfigFiles": Layer(level: 3, modules: ["ClusterModel", "AccessRules", "CLibPQ", "CLibYAML"]),
        // Files that are built into the program.
        "Telemetry": Layer(level: 3, modules: ["ClusterModel", "CEmbedded", "Logging"]),
        // The vocabulary of the library it adapts.
        "HTTPAPI": Layer(
            level: 4,
            modules: nio.union([
                "ClusterModel", "Operations", "Secrecy", "Digests", "CEmbedded", "HummingbirdCore", "NIOHTTP1", "HTTPTypes", "Logging",
                "ServiceLifecycle",
            ])),
        "CommandLineInterface": Layer(level: 4, modules: ["ClusterModel", "Operations", "Runbooks", "Digests", "ArgumentParser"]),
        // From here on a target may import every adapter and interface, and the targets that are named.
        "LocalNode": Layer(level: 5, modules: []),
        "Backups": Layer(level: 6, modules: ["LocalNode"]),
        "Recovery": Layer(level: 6, modules: ["Backups", "LocalNode"]),
        "PatroniMigration": Layer(level: 6, modules: ["LocalNode"]),
        "LocalSandbox": Layer(level: 6, modules: ["CLibPQ", "Backups", "LocalNode"]),
        "Diagnostics": Layer(level: 6, modules: ["Backups", "LocalNode", "PatroniMigration"]),
        "RunbookHost": Layer(level: 6, modules: ["Backups", "Diagnostics", "LocalNode", "LocalSandbox", "PatroniMigration", "Recovery"]),
        "NodeDaemon": Layer(level: 6, modules: ["Backups", "Diagnostics", "LocalNode", "PatroniMigration", "Recovery"]),
        "Bastion": Layer(level: 7, modules: ["LocalNode", "NodeDaemon"]),
        // Local commands answer with the catalogue's JSON values.
        "pgbastion": Layer(
            level: 8,
            modules: [
                "Backups", "Bastion", "ClusterModel", "CommandLineInterface", "Diagnostics", "Host", "LocalNode", "LocalSandbox",
                "Operations", "RunbookHost", "Runbooks",
            ]),
    ]

    /// Everything a file of `target` may import; nil for a target the table does not know.
    static func allowed(in target: String) -> Set<String>? {
        guard let layer = layers[target] else { return nil }
        var modules = layer.modules
        // For JSON. The payloads of RaftCore are bytes.
        if target != "RaftCore" { modules.insert("FoundationEssentials") }
        if (5...7).contains(layer.level) {
            modules.formUnion(layers.filter { $0.value.level <= 4 && $0.key != "CommandLineInterface" }.keys)
            modules.formUnion(nio.union(["CLinux", "ServiceLifecycle", "Logging"]))
        }
        return layer.level >= 3 ? modules.union(systemModules).union(["Host"]) : modules
    }
}
