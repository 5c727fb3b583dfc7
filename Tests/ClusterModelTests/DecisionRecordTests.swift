import ClusterModel
import Testing

@Suite struct DecisionRecordTests {
    private func chain(_ count: Int) -> [DecisionRecord] {
        var records: [DecisionRecord] = []
        for number in 1...count {
            records.chain(DecisionRecord(at: Int64(number), kind: "primary.assigned", rules: ["LE8"], text: "line \(number)"), keeping: 8)
        }
        return records
    }

    @Test func `the chain counts up, keeps the newest and is whole (PR8)`() {
        let records = chain(20)
        #expect(records.map(\.number) == Array(13...20))
        #expect(records.firstBrokenLink == nil)
        #expect([DecisionRecord]().firstBrokenLink == nil)
    }

    @Test func `a line that was changed, taken out or put in shows`() {
        var changed = chain(6)
        changed[2].text = "something else"
        #expect(changed.firstBrokenLink == 3)
        var gone = chain(6)
        gone.remove(at: 3)
        #expect(gone.firstBrokenLink == 5)
        var forged = chain(6)
        forged[4].actor = "nobody"
        forged[4].hash = forged[4].expectedHash
        #expect(forged.firstBrokenLink == 6, "the next line knows the old hash")
        var chosen = chain(3)
        chosen[1].candidates = [.init(node: NodeName("a") ?? chosenName, isChosen: true, reason: "")]
        #expect(chosen.firstBrokenLink == 2)
    }

    private var chosenName: NodeName { preconditionFailure("a is a name") }

    @Test func `rules are found where sentences name them`() {
        #expect(RuleMention.ids(in: "a: SE5: standing joining; b: D19: not proven; rule of token 3 (SE4, D19)") == ["SE5", "D19", "SE4"])
        #expect(RuleMention.ids(in: "LSN 0/5000060, P2 and SE and ID12 and D100").isEmpty)
    }

    @Test func `settings that run programs or belong to pgbastion are refused (X07)`() {
        for name in [
            "archive_command", "archive_library", "restore_command", "shared_preload_libraries", "session_preload_libraries",
            "local_preload_libraries", "ssl_passphrase_command", "recovery_end_command", "archive_cleanup_command", "jit_provider",
            "dynamic_library_path", "primary_conninfo", "synchronous_standby_names", "port", "listen_addresses", "fsync",
            "full_page_writes", "hba_file", "data_directory", "unix_socket_directories", "restart_after_crash", "recovery_target_lsn",
            "ssl", "ssl_cert_file", "pgbastion.settings", "cluster_name", "Work_Mem", "work-mem", "", "a.b.c", "1x",
        ] { #expect(PostgresParameterRules.refusal(of: name) != nil, "\(name)") }
        for name in [
            "work_mem", "max_connections", "wal_level", "log_min_duration_statement", "auto_explain.log_min_duration", "checkpoint_timeout",
        ] {
            #expect(PostgresParameterRules.refusal(of: name) == nil, "\(name)")
        }
    }

    @Test func `values that no file line can carry, or that would lock pgbastion out, are refused`() {
        #expect(PostgresParameterRules.problem(with: "64MB", of: "work_mem") == nil)
        #expect(PostgresParameterRules.problem(with: "a\nport = 1", of: "work_mem") != nil)
        #expect(PostgresParameterRules.problem(with: "5", of: "max_connections") != nil)
        #expect(PostgresParameterRules.problem(with: "many", of: "max_connections") != nil)
        #expect(PostgresParameterRules.problem(with: "300", of: "max_connections") == nil)
        #expect(PostgresParameterRules.problem(with: "logical", of: "wal_level") == nil)
        #expect(PostgresParameterRules.problem(with: "minimal", of: "wal_level")?.contains("backups are impossible") == true)
        #expect(PostgresParameterRules.problem(with: "2", of: "wal_level") == "the value must be `replica` or `logical`")
    }
}
