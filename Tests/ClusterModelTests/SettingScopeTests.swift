import ClusterModel
import Testing

@Suite struct SettingScopeTests {
    @Test(arguments: ["search_path", "log_replication_commands", "transaction_timeout", "recovery_prefetch", "wal_sender_timeout"])
    func `RA20 a harmless setting is allowed whatever its spelling, but not by the rule of older versions`(name: String) {
        #expect(SettingScope(name: name) == .cluster)
        #expect(SpellingRule.refusal(name: name, managesArchiving: true) != nil)
    }

    @Test func `what runs programs, names files or protects a guarantee keeps its protection`() {
        let scopes: [SettingScope: [String]] = [
            .privileged: ["shared_preload_libraries", "recovery_end_command", "basebackup_to_shell.command", "x.archive_directory"],
            .node: ["ssl", "ssl_passphrase_command", "log_directory", "unix_socket_directories", "recovery_min_apply_delay"],
            .reserved: ["promote_trigger_file", "recovery_target_time", "hba_file", "fsync", "include", "pgbastion.member"],
        ]
        for (scope, names) in scopes {
            for name in names { #expect(SettingScope(name: name) == scope, "\(name)") }
        }
    }

    @Test(arguments: ["hosts_file", "ssl_sni", "wal_sender_shutdown_timeout"])
    func `RA20 a setting of PostgreSQL 19 is refused in a request, but replays and can be unset`(name: String) {
        #expect(PostgresParameterRules.refusal(set: [name: "1"], unset: [], overrides: ["pgconfig.allowed"]) != nil)
        #expect(PostgresParameterRules.refusal(set: [:], unset: [name], overrides: []) == nil)
        #expect(PostgresParameterRules.isStorable(name: name))
    }

    @Test func `wal_sender_timeout cannot be turned off`() {
        for value in ["5s", "60000", "1min", "10 min"] {
            #expect(PostgresParameterRules.problem(with: value, of: "wal_sender_timeout") == nil)
        }
        for value in ["0", "60", "1h", "60MB", "soon"] {
            #expect(PostgresParameterRules.problem(with: value, of: "wal_sender_timeout") != nil)
        }
    }

    @Test func `a value is judged by the type, unit and range in pg_settings`() {
        var memory = SettingDefinition(context: "user", type: "integer")
        (memory.unit, memory.minimum, memory.maximum) = ("kB", "64", "2048")
        var level = SettingDefinition(context: "superuser", type: "enum")
        level.choices = ["top", "all"]
        let cases: [(definition: SettingDefinition, valid: [String], invalid: [String])] = [
            (memory, ["64", "2MB", "1.5 MB", "0x40", "1e3"], ["63", "3MB", "1s", "MB", ""]), (level, ["ALL"], ["on", "al"]),
            (SettingDefinition(context: "sighup", type: "bool"), ["on", "F", "0"], ["o", "", "2"]),
            (SettingDefinition(context: "internal", type: "string"), [], ["x"]),
        ]
        for (definition, valid, invalid) in cases {
            for value in valid { #expect(definition.problem(with: value) == nil, "\(value)") }
            for value in invalid { #expect(definition.problem(with: value) != nil, "\(value)") }
        }
    }
}
