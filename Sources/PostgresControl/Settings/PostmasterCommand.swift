import ClusterModel

/// How to start the server; the guard executes it without a shell.
package struct PostmasterCommand: Sendable, Hashable {
    package var program: String
    package var arguments: [String]
    package var environment: [String]
    package var dataDirectory: String
    package var logFile: String
}

extension PostmasterCommand {
    static let fixed: [String: String] = ["hot_standby": "on", "wal_log_hints": "on", "restart_after_crash": "off"]
    /// `pg_controldata` abbreviates two names.
    static let controlNames = [
        "max_prepared_transactions": "max_prepared_xacts", "max_locks_per_transaction": "max_locks_per_xact",
    ]

    /// - Parameters:
    ///   - control: For a standby: it starts with no smaller value than the one its WAL was written under (D58), since
    ///     PostgreSQL refuses or pauses recovery otherwise.
    ///   - adopted: What the operator's own configuration said (AG17); a larger value than our default stays.
    ///   - hasLogicalSlots: Most versions do not start with one of them and less than `wal_level = logical`.
    init(
        input: PostgresSettingsInput, version: PostgresVersion, layout: ConfigurationLayout, control: ControlData?,
        adopted: [String: String] = [:], hasLogicalSlots: Bool = false
    ) {
        var settings = AdoptedConfiguration.raising(version.commandLineDefaults, by: adopted)
        for (name, value) in input.commandLineSettings { settings[name] = value }
        for name in PostgresParameterRules.commandLine {
            var least = control?.minimumSettings[PostmasterCommand.controlNames[name] ?? name]
            if name == PostgresParameterRules.walLevel, hasLogicalSlots, version.slotsNeedLogicalLevel {
                least = PostgresParameterRules.number("logical", of: name)
            }
            if let least, let value = settings[name].flatMap({ PostgresParameterRules.number($0, of: name) }), value < least {
                settings[name] = PostgresParameterRules.text(least, of: name)
            }
        }
        for (name, value) in PostmasterCommand.fixed { settings[name] = value }
        settings["config_file"] = layout.configFile
        settings["hba_file"] = layout.hbaFile
        settings["ident_file"] = layout.identFile
        settings["listen_addresses"] = input.listenAddresses.joined(separator: ",")
        settings["port"] = "\(input.port)"
        settings["unix_socket_directories"] = AdoptedConfiguration.socketDirectories(input.socketDirectory, adopted)
        // Whatever the configuration file says: this directory, and no other one, is started.
        settings["data_directory"] = input.dataDirectory
        settings["cluster_name"] = input.clusterName
        program = input.program("postgres")
        arguments = ["-D", input.dataDirectory]
        for (name, value) in settings.sorted(by: { $0.key < $1.key }) { arguments += ["-c", "\(name)=\(value)"] }
        // Backends do not inherit a protection from the out-of-memory killer that was meant for the supervisor.
        environment = [
            "PATH=\(input.binDirectory):/usr/local/bin:/usr/bin:/bin", "LC_ALL=\(input.locale)",
            "PG_OOM_ADJUST_FILE=/proc/self/oom_score_adj", "PG_OOM_ADJUST_VALUE=0",
        ]
        dataDirectory = input.dataDirectory
        logFile = input.logFile
    }

    func value(of name: String) -> String? {
        arguments.last { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
    }

    /// D58: the sizes with which a standby cannot replay WAL that was written under the values of `control`.
    static func insufficientSettings(running: [String: Int], control: ControlData) -> [String] {
        running.filter { name, value in
            name != PostgresParameterRules.walLevel && value < control.minimumSettings[controlNames[name] ?? name] ?? 0
        }.keys.sorted()
    }

    /// Settings that are compared when somebody else started the server.
    static let comparedNames: [String] = Set(PostgresParameterRules.commandLine).union(fixed.keys)
        .union(["listen_addresses", "cluster_name", "port"]).sorted()

    /// Names of settings that the next start changes, of a server that runs with `running` (AG17).
    static func differences(of running: [String: String], input: PostgresSettingsInput, version: PostgresVersion) -> [String] {
        var next = AdoptedConfiguration.raising(version.commandLineDefaults, by: running)
        for (name, value) in input.commandLineSettings { next[name] = value }
        for (name, value) in fixed { next[name] = value }
        next["listen_addresses"] = input.listenAddresses.joined(separator: ",")
        next["cluster_name"] = input.clusterName
        next["port"] = "\(input.port)"
        return running.filter { next[$0.key] != nil && next[$0.key] != $0.value }.map(\.key).sorted()
    }

    /// Every setting the command line owns: the settings file never carries one.
    static let ownedNames: Set<String> = Set(PostgresParameterRules.commandLine).union(fixed.keys).union([
        "config_file", "hba_file", "ident_file", "listen_addresses", "port", "unix_socket_directories", "cluster_name",
        "data_directory",
    ])
}
