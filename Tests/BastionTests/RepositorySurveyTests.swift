import ClusterModel
import Operations
import Testing

@testable import Backups

/// What `backup setup` does with a repository, a retention or an `archive_mode` that is already there.
@Suite struct RepositorySurveyTests {
    private func parsed(_ text: String) -> PgBackRestConfiguration {
        PgBackRestConfiguration(stanza: "main", lines: text.split(separator: "\n").map(String.init))
    }

    private func chosen(_ options: JSONValue, existing: String, isInherited: Bool = false) throws -> PgBackRestConfiguration {
        try RepositoryChoice(
            input: try JSONText.decode(BackupSetupInput.self, from: options), existing: parsed(existing),
            newPassphrase: Secret("HUSH-new"), isInherited: isInherited
        ).configuration()
    }

    private func survey(days: [Int] = [], walIn repository: Int? = nil, code: Int = 0, _ options: String = "") throws -> RepositorySurvey {
        let backups = days.map { #"{"label":"day\#($0)","type":"full","timestamp":{"start":\#($0 * 86_400)},"database":{"repo-key":1}}"# }
        let repositories = [1, 2].map { #"{"key":\#($0),"status":{"code":\#(code),"message":"why"}}"# }
        let text = """
            [{"repo":[\(repositories.joined(separator: ","))],"backup":[\(backups.joined(separator: ","))],
            "archive":[{"database":{"repo-key":\(repository ?? 1)},"max":\(repository == nil ? "null" : "\"01\"")}]}]
            """
        return try RepositorySurvey(info: try JSONParser.parse(Array(text.utf8)), configuration: parsed("[global]\n" + options))
    }

    @Test func `a file without a retention gets none, and a count never becomes a number of days`() throws {
        #expect(try chosen([:], existing: "[global]\nrepo1-path=/r")["repo1-retention-full"] == nil)
        let days = "[global]\nrepo1-path=/r\nrepo1-retention-full-type=time\nrepo1-retention-full=30"
        #expect(throws: BastionError.self) { try chosen(["retention_full": .integer(4)], existing: days) }
    }

    @Test func `the plan names the backups that the retention deletes`() throws {
        func expiries(_ options: String) throws -> String { try survey(days: [1, 8, 15], options).expiries(now: 20 * 86_400).joined() }
        #expect(try expiries("").isEmpty)
        #expect(try expiries("repo1-retention-full=2").contains("deletes day1, day8, with"))
        #expect(try expiries("repo1-retention-full=2\n[main:backup]\nrepo1-retention-full=4").isEmpty)
        #expect(try expiries("repo1-retention-full=10\nrepo1-retention-full-type=time").contains("deletes day1, with"))
    }

    @Test func `only an empty repository or the cluster's own is written to`() throws {
        for code in [1, 2] { try survey(code: code).requireUnused { _ in false } }
        try survey(days: [1], walIn: 1).requireUnused { $0 == 1 }
        #expect(throws: BastionError.self) { try survey(walIn: 1).requireUnused { _ in false } }
        #expect(throws: BastionError.self) { try survey(walIn: 2).requireUnused { $0 == 1 } }
        #expect(throws: BastionError.self) { try survey(code: 99) }
    }

    @Test func `a copy with a new place keeps neither the repositories nor the passphrase of its original`() throws {
        let original = "[global]\nrepo1-path=/r\nrepo1-cipher-pass=HUSH-old\nrepo2-path=/second"
        let copy = try chosen(["repo": "/stage"], existing: original, isInherited: true)
        #expect(copy["repo1-path"] == "/stage" && copy["repo2-path"] == nil && copy["repo1-cipher-pass"] == "HUSH-new")
        #expect(throws: BastionError.self) { try chosen(["repo": "/stage"], existing: original + "\n[b]\npg1-path=/b", isInherited: true) }
    }

    @Test(arguments: [false, true]) func `archive_mode always stays only if pgBackRest accepts it`(allows: Bool) throws {
        let server = LocalServer.Settings(
            archiveMode: "always", archiveCommand: "cp %p /wal/%f", archiveLibrary: "", hasArchiveTimeout: false, isInRecovery: false,
            signedIdentifier: 7)
        let change = try ArchivingChange(
            stanza: "main", servers: [try #require(NodeName("n1")): server], managed: [:], mayReplace: true, allowsAlways: allows)
        #expect(change.settings["archive_mode"] == (allows ? "always" : "on") && change.restarts.isEmpty == allows)
        #expect(throws: BastionError.self) { try ArchivingChange.requireNoOverride(in: ["archive_mode": "always"], for: parsed("")) }
    }
}
