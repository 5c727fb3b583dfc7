import ClusterModel
import Glibc
import PostgresTestKit
import Testing
import Waiting

@testable import PostgresControl

/// DE12, AG22, AG24: what a failed login means.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct LoginTests {
    private func cause(_ state: String, _ source: String, isStopping: Bool = false) -> LoginRefusal.Cause? {
        let text: String =
            "connection to server failed: ВАЖНО:  \(state): ошибка\nDETAIL:  see other.c:1\nLOCATION:  Function, \(source):267\n"
        return LoginFault(failure: SQLFailure(connectionError: text), isStopping: isStopping)?.cause
    }

    @Test func `DE12 the server's own faults are told by SQLSTATE and source file, in any language`() {
        #expect(cause("58P01", "dsm_impl.c") == .instance && cause("53100", "dsm_impl.c") == .instance)
        #expect(cause("XX000", "dsa.c") == .instance && cause("57P03", "postmaster.c", isStopping: true) == .instance)
        #expect(cause("53200", "mcxt.c") == .resources && cause("53000", "fd.c") == .resources)
        #expect(cause("58P01", "relmapper.c") == .files && cause("42501", "md.c") == .files && cause("22023", "miscinit.c") == .files)
        #expect(cause("XX002", "nbtpage.c") == .files && cause("XX000", "postinit.c") == .files)
    }

    @Test func `DE12 what the next primary would repeat is not the server's fault`() {
        let others: [(String, String)] = [
            ("53300", "proc.c"), ("53300", "postinit.c"), ("53100", "fd.c"), ("28P01", "auth.c"), ("28000", "miscinit.c"),
            ("3D000", "postinit.c"), ("55000", "postinit.c"), ("22023", "guc.c"), ("42501", "guc.c"), ("58P01", "dfmgr.c"),
            ("57P03", "postmaster.c"),
        ]
        for (state, source) in others { #expect(cause(state, source) == nil, "\(state) in \(source)") }
    }

    @Test func `DE12 without a SQLSTATE the postmaster's first answer decides`() {
        let answers: [Knock.Answer] = [.accepted, .error, .closed, .silence]
        #expect(answers.map { LoginFault(answer: $0, answersOpenSessions: true)?.cause } == [nil, .resources, .resources, .resources])
        #expect(LoginFault(answer: .silence, answersOpenSessions: false) == nil)
    }

    @Test func `AG24 only errors of TLS count against it`() {
        for text in ["SSL error: sslv3 alert handshake failure", "server does not support SSL, but SSL was required"] {
            #expect(EncryptionTrial.isTLSError(text), "\(text)")
        }
        let others: [String] = [
            "server sent an error response during SSL exchange", "SSL SYSCALL error: EOF detected", "Connection refused",
            "SSL error: unexpected eof while reading", "SSL connection has been closed unexpectedly", "no answer in time",
        ]
        for text in others { #expect(!EncryptionTrial.isTLSError(text), "\(text)") }
    }

    @Test func `AG22 a lack of WAL senders is no obstacle where the stream frees one`() {
        let full: PostgresDiagnosis.Connection = .refused(state: "53300", message: "full")
        #expect(StreamCheck.obstacle(result: full, isSameServer: true) == nil)
        #expect(StreamCheck.obstacle(result: full, isSameServer: false) == "full")
    }

    @Test func `DE12 AG22 a primary that cannot read a file is noticed, and its replica keeps the stream that it could not open again`()
        async
    {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2") { nodes in
                let (primary, replica) = (nodes[0], nodes[1])
                try await primary.bootstrap()
                try await replica.join(primary)
                let receiver: String? = replica.server.query("SELECT pid FROM pg_stat_wal_receiver")
                let map: String = primary.input.dataDirectory + "/global/pg_filenode.map"
                #expect(rename(map, map + ".aside") == 0)
                // A new adapter tests a login at once.
                let adapter: PostgresServer = PostgresServer(primary.input)
                #expect(await Eventually.holds { await adapter.facts().loginRefusal?.cause == .files })

                var renamed: ManagedSettings = replica.settings(following: primary)
                renamed.applicationName = "renamed"
                await #expect(throws: BastionError.self) { try await replica.perform(.applySettings(renamed)) }
                #expect(receiver != nil && replica.server.query("SELECT pid FROM pg_stat_wal_receiver") == receiver)
                try await replica.perform(.applySettings(replica.settings(following: primary, parameters: ["work_mem": "7MB"])))

                #expect(rename(map + ".aside", map) == 0)
                #expect(await Eventually.holds { await adapter.facts().loginRefusal == nil })
                try await replica.perform(.applySettings(renamed))
                #expect(await Eventually.holds { primary.server.query("SELECT application_name FROM pg_stat_replication") == "renamed" })
            }
        }
    }
}
