import RaftCore
import Testing

@testable import ProxyServer

/// What the proxy learns from SQL about state that PostgreSQL does not list.
@Suite struct StatementTests {
    private static let named: [(String, Set<String>)] = [
        ("SET app.tenant = 1", ["app.tenant"]), ("set session /* x /* y */ */ \"App\" . tenant to 1", ["app.tenant"]),
        ("SET session.id = 1; RESET a.b; SHOW c.d", ["session.id", "a.b", "c.d"]), ("SET LOCAL a.b = 1", ["a.b"]),
        ("SET app.Übung = 1", ["app.Übung"]), ("SELECT pg_catalog.set_config('A.b'::text, $1, false)", ["a.b"]),
        ("SELECT current_setting($x$a.b$x$, true), current_setting('jit')", ["a.b"]), ("SELECT set_config(k, f(v, 1), true)", []),
        ("DO 'BEGIN PERFORM set_config(''a.b'', ''1'', false); END'", ["a.b"]),
        ("DO $$ BEGIN IF x THEN SET a.b = 1; END IF; EXECUTE format('SET c.d = %L', v); EXECUTE 'SET ROLE r'; END $$", ["a.b", "c.d"]),
        ("SELECT E'\\''; SET a.b = 1 -- ; SET c.d = 1", ["a.b"]), ("SELECT 1--1\n;SET a.b = 1/1", ["a.b"]),
    ]
    private static let harmless: [String] = [
        "SELECT 'page load'", "UPDATE game SET seed = 5", "INSERT INTO t VALUES ('; SET seed = 1; LOAD ''x'';', $$ setseed(1) $$)",
        "UPDATE t SET a.b = 1", "INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET n = 'SET %s'", "SELECT load 'x' /* setseed(1) */",
        "DO $$ BEGIN EXECUTE format('SELECT a FROM %I WHERE b = $1', lower(t)) INTO x USING y; RAISE 'cannot execute it'; END $$",
        "EXECUTE twice(21)", "SELECT 'pg_backend_pid()', nextval('s')",
        "DO $$ BEGIN EXECUTE format('UPDATE t SET %I = 1', k); EXECUTE format('SET LOCAL %I = 1', k); RAISE 'Set % first', k; END $$",
        "CREATE FUNCTION f() RETURNS void LANGUAGE sql AS $$ SELECT setseed(1) $$",
    ]
    private static let immovable: [(String, SQLFindings.Obstacle)] = [
        ("SELECT set_config($1, $2, $3)", .computedSetting), ("SELECT set_config('app.' || k, v, false)", .computedSetting),
        ("DO $$ BEGIN EXECUTE format('SET app.%I = 1', k); END $$", .computedSetting),
        ("DO $$ BEGIN EXECUTE concat('SET app.', k); END $$", .dynamicSQL),
        ("DO $b$ BEGIN EXECUTE $$SET $$ || k; END $b$", .dynamicSQL),
        ("DO $$ BEGIN EXECUTE 'TABLE ' || t; END $$", .dynamicSQL), ("DO $$ BEGIN EXECUTE format('TABLE %s', t); END $$", .dynamicSQL),
        ("DO $$ BEGIN EXECUTE format('SELECT %I (1)', f); END $$", .dynamicSQL), ("SELECT query_to_xml($1, true, true, '')", .dynamicSQL),
        ("DO $$ BEGIN EXECUTE format('DO %L', c); END $$", .dynamicSQL),
        ("DO $$ BEGIN EXECUTE format('TABLE %I', t) || c; END $$", .dynamicSQL),
        ("SELECT pg_catalog.pg_backend_pid()", .identity), ("SELECT CURRVAL('s')", .sequenceValue), ("SELECT lastval()", .sequenceValue),
        ("DO $$ BEGIN EXECUTE format('SELECT set_config(%L, v, false)', k); END $$", .computedSetting),
        ("SELECT setseed(0.5)", .seed), ("SET SEED TO 1", .seed), ("SELECT 1; LOAD 'auto_explain'", .library),
        ("SELECT dblink_connect('other')", .dblink), ("SELECT pg_replication_origin_session_setup('o')", .origin),
    ]

    private func findings(_ sql: String) -> SQLFindings { SQLScanner.findings(of: Array(sql.utf8), source: .statement) }

    @Test(arguments: named + harmless.map { ($0, []) })
    func `PX15 custom settings are found, and harmless SQL is no obstacle`(sql: String, names: Set<String>) {
        let found = findings(sql)
        #expect(found.obstacle == nil && Set(found.changed.union(found.read).map { String(decoding: $0, as: UTF8.self) }) == names)
    }

    @Test(arguments: immovable)
    func `PX15 state that cannot be read is an obstacle`(sql: String, obstacle: SQLFindings.Obstacle) {
        #expect(findings(sql).obstacle == obstacle)
    }

    @Test func `PX15 a setting is found behind any number of tokens, and behind a long string`() {
        for count in stride(from: 2_000, to: 20_000, by: 997) {
            let filler = String(repeating: "1, ", count: count) + "'\(String(repeating: "x", count: count))'"
            #expect(findings("SELECT \(filler), set_config('a.b', '', false), \(filler); SET c.d = 1").changed.count == 2)
        }
    }

    @Test func `Fuzz: damaged SQL gives the same findings however it is cut (5000 seeds)`() {
        let originals = (Self.named.map(\.0) + Self.harmless + Self.immovable.map(\.0)).map { Array($0.utf8) }
        for seed in UInt64(1)...5_000 {
            var random = SeededGenerator(seed: seed)
            var bytes = originals[Int(random.next() % UInt64(originals.count))]
            for _ in 0..<random.next() % 4 {
                bytes[Int(random.next() % UInt64(bytes.count))] = Array("'\"$;(-/*\\e1 ".utf8)[Int(random.next() % 12)]
            }
            bytes.removeLast(Int(random.next() % 8))
            let cut = Int(random.next() % UInt64(bytes.count))
            var scanner = SQLScanner(source: .statement)
            for part in [bytes[..<cut], bytes[cut...]] { part.withUnsafeBytes { scanner.read($0) } }
            #expect(scanner.finish() == SQLScanner.findings(of: bytes, source: .statement), "seed \(seed)")
        }
    }

    @Test func `PX15 after a move, only a setting that was compared or has been set since may be read`() {
        let watcher = StatementWatcher(reported: ReportedParameters())
        watcher.noteMove(compared: [Array("a.known".utf8)], hasUnnamedStatement: false)
        watcher.see(
            Wire.query("SHOW a.known; SET a.fresh = 1; SHOW a.fresh; SELECT current_setting(s.name) FROM pg_settings s")
                + parse("s", "SELECT current_setting($1)") + bind("s", "jit"))
        #expect(watcher.doubt == nil)
        watcher.see(bind("s", "a.unknown"))
        #expect(watcher.doubt?.contains("a.unknown") == true)
    }

    @Test(arguments: [
        ("SELECT pg_backend_pid()", true), ("DO $$ BEGIN PERFORM lastval(); EXCEPTION WHEN OTHERS THEN END $$", true),
        ("SELECT lastval()", false),
    ])
    func `PX15 a moved session ends before it reads a value that has changed without an error`(sql: String, ends: Bool) {
        let watcher = StatementWatcher(reported: ReportedParameters())
        watcher.noteMove(compared: [], hasUnnamedStatement: false)
        watcher.see(Wire.query(sql))
        #expect((watcher.doubt != nil) == ends)
    }

    @Test func `PX15 a call through the fast-path interface is an obstacle`() {
        let watcher = StatementWatcher(reported: ReportedParameters())
        watcher.see(Wire.message("F", Wire.int32(2026) + [0, 0, 0, 0, 0, 0]))
        #expect(watcher.findings.obstacle == .fastPath)
    }

    @Test func `PX15 an unnamed statement that has not moved matters only if it is used again`() {
        for replaces in [true, false] {
            let watcher = StatementWatcher(reported: ReportedParameters())
            watcher.see(parse("", "SELECT $1"))
            watcher.noteMove(compared: [], hasUnnamedStatement: false)
            watcher.see((replaces ? parse("", "SELECT $1") : []) + bind("", "1"))
            #expect((watcher.doubt == nil) == replaces)
        }
    }

    @Test(arguments: [
        ("55000", "currval_oid", true), ("55000", "lastval", true), ("55000", "pg_backup_stop", false), ("42501", "lastval", false),
    ])
    func `PX15 a moved session ends when it misses the value of a sequence`(code: String, routine: String, ends: Bool) {
        for hasMoved in [true, false] {
            var state = RelayState()
            let watcher = StatementWatcher(reported: ReportedParameters())
            if hasMoved { watcher.noteMove(compared: [], hasUnnamedStatement: false) }
            for byte in Wire.message("E", Array("SERROR\0C\(code)\0R\(routine)\0\0".utf8)) {
                [byte].withUnsafeBytes { state.noteServerBytes($0, statements: watcher) }
            }
            #expect((watcher.doubt != nil) == (ends && hasMoved))
        }
    }

    @Test(arguments: [
        ("UTF8", "SET app.Übung = 1", false), ("UNICODE", "SET app.Übung = 1", false), ("LATIN1", "SET app.Übung = 1", true),
        ("LATIN1", "SET app.name = 'Übung'", false), ("GBK", "DO $$ BEGIN SET app.Übung = 1; END $$", true),
        ("SJIS", #"SELECT E'Õ\', 1"#, true), ("BIG5", #"DO $$ BEGIN PERFORM E'Õ\n'; END $$"#, true),
        ("GB18030", #"SELECT E'Õ\n'"#, true), ("JOHAB", #"SELECT E'Õ\n'"#, true), ("SHIFT_JIS_2004", #"SELECT E'Õ\n'"#, true),
        ("SJIS", #"SELECT 'Õ\', 'Õ', E'\n'"#, false), ("LATIN1", #"SELECT E'Õ\n'"#, false), ("UTF8", #"SELECT E'Õ\n'"#, false),
    ])
    func `PX15 SQL whose findings depend on the client encoding ends the session`(encoding: String, sql: String, ends: Bool) {
        let (plain, pipelined, moved) = (watcher(encoding: encoding), watcher(encoding: "UTF8"), watcher(encoding: encoding))
        moved.noteMove(compared: [], hasUnnamedStatement: false)
        for watcher in [plain, pipelined, moved] { watcher.see(Wire.query(sql)) }
        plain.see(encoding: "UTF8")
        pipelined.see(encoding: encoding)
        for watcher in [plain, pipelined] { #expect(watcher.findings.obstacle == (ends ? .encoding : nil)) }
        #expect((moved.doubt != nil) == ends)
    }

    @Test(arguments: [true, false])
    func `PX15 an encoding that is set within a pipeline is unknown until its end`(isSynced: Bool) {
        let watcher = watcher(encoding: "UTF8")
        watcher.see(parse("", "SET client_encoding = LATIN1") + (isSynced ? Wire.message("S", []) : []) + parse("", "SET app.Übung = 1"))
        #expect(watcher.findings.obstacle == (isSynced ? nil : .encoding))
    }

    @Test(arguments: [("SELECT 'Übung'", true), ("SELECT 'exercise'", false)])
    func `PX15 an unnamed statement is parsed again in another encoding only if it is ASCII`(sql: String, isLost: Bool) {
        let watcher = watcher(encoding: "UTF8")
        watcher.see(parse("", sql))
        watcher.see(encoding: "LATIN1")
        #expect((watcher.unnamed == .unknown) == isLost)
    }

    private func watcher(encoding: String) -> StatementWatcher {
        let watcher = StatementWatcher(reported: ReportedParameters())
        watcher.see(encoding: encoding)
        return watcher
    }

    private func parse(_ name: String, _ sql: String) -> [UInt8] { Wire.message("P", Array("\(name)\0\(sql)\0\0\0".utf8)) }

    private func bind(_ name: String, _ value: String) -> [UInt8] {
        Wire.message("B", Array("\0\(name)\0".utf8) + [0, 0, 0, 1] + Wire.int32(value.utf8.count) + Array(value.utf8) + [0, 0])
    }
}

extension StatementWatcher {
    fileprivate func see(encoding: String) { noteParameterStatus(Array("client_encoding\0\(encoding)\0".utf8)) }

    fileprivate func see(_ bytes: [UInt8]) {
        var state = RelayState()
        bytes.withUnsafeBytes { state.noteClientBytes($0, statements: self) }
    }
}
