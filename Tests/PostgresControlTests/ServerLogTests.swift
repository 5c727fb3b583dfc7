import ClusterModel
import PostgresTestKit
import Testing

@testable import PostgresControl

@Suite struct ServerLogTests {
    private let russian = LogLanguage(fatal: "ВАЖНО", isTranslated: true)

    @Test func `the exit status refuses a start, whatever the log has; a signal does not`() {
        let directory = TestDirectory("pgb-exit")
        defer { directory.remove() }
        let input = PostgresSettingsInput(
            binDirectory: "/nonexistent", dataDirectory: directory.path, stateDirectory: directory.path, socketDirectory: directory.path,
            port: 5432, listenAddresses: [], logFile: directory.file("log"))
        for count in 1...2 {
            input.starts.begin(input: input)
            input.starts.noteExit(waitStatus: 9)
            #expect(input.starts.refusal(input: input)?.count != count)
            input.starts.noteExit(waitStatus: 1 << 8)
            let reason = "the postmaster exited with status 1; see PostgreSQL's log"
            #expect(input.starts.refusal(input: input) == StartRefusal(count: count, reason: reason))
        }
    }

    @Test func `a translated message shows no word of a configuration file`() {
        let log = """
            [1] СООБЩЕНИЕ:  ошибка синтаксиса в файле "/d/postgresql.conf", в строке 3, рядом с "hunter2"
            [1] ВАЖНО:  файл конфигурации "/d/postgresql.conf" содержит ошибки
            """
        #expect(ServerLog.failure(in: log) == nil)
        #expect(ServerLog.failure(in: log, language: russian)?.hasSuffix(#""/d/postgresql.conf", в строке 3, рядом с"#) == true)
    }

    @Test func `csvlog and jsonlog say whose error it is`() {
        let csv = { (type: String, state: String, message: String) in
            #"2026-01-02 03:04:05 UTC,,,7,,6.1,1,,2026-01-02,,0,ВАЖНО,\#(state),"\#(message)",,,,,,,,,"","\#(type)",,0"#
        }
        let log = [csv("startup", "XX000", #"a, ""b"""#), csv("walreceiver", "08006", "c"), csv("client backend", "57P03", "d")]
        #expect(ServerLog.failure(in: log.joined(separator: "\n"), language: russian) == #"a, "b""#)
        #expect(ServerLog.replicationError(in: log.joined(separator: "\n"), language: russian) == "c")
        let json = #"{"error_severity":"PANIC","state_code":"53100","message":"e","backend_type":"startup"}"#
        #expect(ServerLog.failure(in: json) == "e")
    }

    @Test func `a refused login is known by its SQLSTATE`() {
        let failure = SQLFailure(connectionError: "connection failed: ВАЖНО:  53300: извините\nПОЛОЖЕНИЕ:  InitProcess, proc.c:359\n")
        #expect(failure.login?.state == "53300" && failure.message == "connection failed: ВАЖНО:  извините")
    }
}
