import ClusterModel
import Host

/// The contents of `pgbastion.conf`.
struct SettingsFile: Sendable {
    /// Changes with the contents. A session that shows it has read the whole file.
    let fingerprint: String
    let text: String
    let settings: [String: String]

    static let fingerprintSetting = "pgbastion.settings"
    static let restoreSetting = "pgbastion.restore_command"
    /// Tells a node of this cluster from one of another with the same data, under whatever address it is reached.
    static let memberSetting = "pgbastion.member"
    /// The node's own `unix_socket_directories`, which the command line of the next start takes from here.
    static let socketsSetting = "pgbastion.socket_directories"
    /// A name that no standby has: commits wait as long as it is set.
    static let placeholder = "pgbastion_placeholder"

    /// - Parameter own: What depends on this node's server: settings of TLS, and what it keeps for the archive.
    init(_ managed: ManagedSettings, input: PostgresSettingsInput, version: PostgresVersion, own: [String: String] = [:]) {
        var all = version.streamSettings.merging(own) { stream, _ in stream }
        let restore = managed.parameters["restore_command"] ?? input.methodRestoreCommand
        all["restore_command"] = managed.usesArchive == true && version.restoreCommandIsReloadable ? restore ?? "" : ""
        // Without an upstream, PostgreSQL runs the command at this interval for as long as it waits for the next segment.
        if managed.usesArchive == true, managed.upstream == nil { all["wal_retrieve_retry_interval"] = "5s" }
        // What it is when it is needed.
        if let restore { all[SettingsFile.restoreSetting] = restore }
        // The command line says so as well; a server that was adopted has another one until its next start (DE10).
        all["restart_after_crash"] = "off"
        for (name, value) in version.slotSizeLimit { all[name] = value }
        for (name, value) in managed.parameters where SettingsFile.mayManage(name) { all[name] = value }
        all[SettingsFile.socketsSetting] = managed.parameters["unix_socket_directories"]
        all.merge(SlotSettings.carrying(managed, version)) { _, own in own }
        all["primary_conninfo"] = managed.upstream.map { ConnectionText.upstream($0, managed, input, version) } ?? ""
        all["primary_slot_name"] = managed.upstream == nil ? "" : managed.slot ?? ""
        all["synchronous_standby_names"] = managed.synchronousStandbyNames
        settings = all
        let lines = all.sorted { $0.key < $1.key }.map { "\($0.key) = \(SettingsText.quoted($0.value))" }
        let body = lines.joined(separator: "\n")
        fingerprint = SettingsFile.digest(body)
        text = """
            # Written by pgbastion; changes are overwritten.
            \(body)
            \(SettingsFile.fingerprintSetting) = '\(fingerprint)'

            """
    }

    /// D57: no recovery target but ours; what the command line owns would not count here anyway.
    private static func mayManage(_ name: String) -> Bool {
        !PostmasterCommand.ownedNames.contains(name) && !name.hasPrefix("recovery_target") && name != "restore_command"
    }

    /// FNV-1a, 64 bits: tells contents apart, protects nothing.
    private static func digest(_ text: String) -> String {
        let hash = text.utf8.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        return String(hash, radix: 16)
    }
}

/// libpq connection strings, always without a password.
enum ConnectionText {
    /// AG22. The timeouts make a dead upstream noticed within about 3 s.
    static func upstream(
        _ endpoint: PostgresEndpoint, _ managed: ManagedSettings, _ input: PostgresSettingsInput, _ version: PostgresVersion
    ) -> String {
        // Whoever asks the primary for its slots needs a database; the stream belongs to none.
        let database = version.syncsSlots && !endpoint.isOutside ? [("dbname", input.database)] : []
        return text(
            endpoint, user: input.replicationUser, passfile: input.passfile, input,
            extra: [("application_name", managed.applicationName)] + database)
    }

    static func text(
        _ endpoint: PostgresEndpoint, user: String, passfile: String, _ input: PostgresSettingsInput, extra: [(String, String)]
    ) -> String {
        let pairs =
            [
                ("host", endpoint.host), ("port", "\(endpoint.port)"), ("user", user), ("passfile", passfile),
                ("connect_timeout", "3"), ("keepalives", "1"), ("keepalives_idle", "3"), ("keepalives_interval", "1"),
                ("keepalives_count", "3"), ("tcp_user_timeout", "3000"),
            ] + security(endpoint, input) + extra
        return text(pairs)
    }

    static func text(_ pairs: [(String, String)]) -> String { pairs.map { "\($0.0)=\(quoted($0.1))" }.joined(separator: " ") }

    /// AG24: with channel binding a server proves that it knows the password and that nobody stands in between, whatever certificate
    /// it has. Files in the home directory of the user would have a say otherwise, or fail the connection.
    static func security(_ endpoint: PostgresEndpoint, _ input: PostgresSettingsInput) -> [(String, String)] {
        if endpoint.isOutside, let chosen = input.upstreamSSLMode { return [("sslmode", chosen)] }
        guard endpoint.demandsTLS == true || endpoint.isOutside, input.sslMode == PostgresSettingsInput.usualMode else {
            return [("sslmode", input.sslMode)]
        }
        return [
            ("sslmode", "require"), ("channel_binding", "require"), ("sslrootcert", "/nonexistent/root.crt"),
            ("sslcert", "/nonexistent/client.crt"),
        ]
    }

    /// libpq's reason for a failed connection, with the remedy if an upstream cannot meet `security`. Not a hint, which `status` omits.
    static func explained(_ reason: String, of endpoint: PostgresEndpoint) -> String {
        guard endpoint.isOutside else { return reason }
        let remedy: String = "or set postgresql.upstream_sslmode to"
        if reason.contains("does not support SSL") { return "\(reason); enable TLS on the upstream, \(remedy) disable" }
        return reason.contains("channel binding") ? "\(reason); give the role a SCRAM password and rule, \(remedy) require" : reason
    }

    private static func quoted(_ value: String) -> String {
        let plain = value.utf8.allSatisfy { byte in
            (byte >= 48 && byte <= 57) || (byte >= 65 && byte <= 90) || (byte >= 97 && byte <= 122)
                || "._-/:".utf8.contains(byte)
        }
        if plain && !value.isEmpty { return value }
        return "'" + value.escaping("'\\", with: "\\") + "'"
    }

    /// The value of one key of a connection string in keyword form; nil when it has none.
    static func value(of key: String, in text: String) -> String? {
        for word in text.split(separator: " ") where word.hasPrefix(key + "=") {
            return String(word.dropFirst(key.count + 1).filter { $0 != "'" })
        }
        return nil
    }
}
