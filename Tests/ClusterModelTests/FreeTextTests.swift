import ClusterModel
import Testing

/// What remains of commands and settings that can hold a secret anywhere.
@Suite struct FreeTextTests {
    @Test(arguments: [
        ("archive_command", "openssl enc -k HUSH -in %p", "openssl !redacted"), ("archive_command", "KEY=HUSH push %p", "!redacted"),
        ("ssl_passphrase_command", "/bin/echo HUSH", "/bin/echo !redacted"), ("restore_command", "cp /wal/%f %p", "cp !redacted"),
        ("archive_command", "/bin/true", "/bin/true"), ("archive_command", "", ""), ("primary_conninfo", "host=a", "!redacted"),
        ("app.signing", "HUSH", "!redacted"), ("app.signing", "12345678901234", "!redacted"), ("app.limit", "64MB", "64MB"),
        ("app.enabled", "on", "on"), ("pg_stat_statements.track", "all", "all"), ("cluster.unlogged_tables", "disposable", "disposable"),
        ("search_path", "shop, public", "shop, public"),
    ])
    func `the name of a setting decides what is shown`(name: String, value: String, shown: String) {
        #expect(FreeText.shown(setting: name, value: value) == shown)
        #expect(FreeText.shown(setting: name, value: shown) == shown)
    }

    @Test(arguments: [
        "pgbackrest --stanza=main archive-get %f \"%p\"", "/opt/pgbackrest --config=/etc/b.conf --stanza new archive-push %p",
        "test ! -f /wal/%f && cp %p /wal/%f", "gzip < %p > /wal/%f.gz", "cat '/wal/%f' | zstd -d >%p", "wal-g wal-push %p --config=/a",
        "barman-wal-restore -U barman backup.example.org main %f \"%p\"", "/usr/local/bin/archive-wal %p %f", "pg_archivecleanup /wal %r",
    ])
    func `a plain command stays in a backup`(command: String) {
        #expect(FreeText.archived(setting: "archive_command", value: command) == command)
        #expect(FreeText.words(ofCommand: command).isEmpty)
    }

    @Test(arguments: [
        "A=HUSH cp %p /wal", "cp %p /wal # HUSH", "cp %p /wal; push HUSH", "cp %p /wal|push HUSH", "cp %p /wal && push HUSH",
        "cp %p $(push HUSH)", "cp %p `push HUSH`", "cp %p /wal & push HUSH", "cp %p /wal\npush HUSH", "cp %p s3://bucket/HUSH",
        "wal-g wal-push %p --walg-sse-c=HUSH", "pgbackrest --recovery-option=a=HUSH archive-push %p", "7z a -pHUSH %f %p",
        "cp %p /wal/%f>(push HUSH)", "curl https://example.org/hooks/HUSH",
    ])
    func `any other command leaves, also from what it echoes`(command: String) {
        #expect(!FreeText.archived(setting: "archive_command", value: command).contains("HUSH"))
        let redactor = Redactor(words: FreeText.words(ofCommand: command))
        #expect(redactor.redact(text: "bad \"HUSH\", not HUSHED") == "bad \"!redacted\", not HUSHED")
    }
}
