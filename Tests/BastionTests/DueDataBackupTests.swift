import ClusterModel
import Operations
import Testing

@testable import Backups

/// When `pgbastion backup` takes a data backup unasked. Tests/Recovery/test_due_data_backup.py runs it with pgBackRest.
@Suite struct DueDataBackupTests {
    private func stored(startedAt starts: [Int]) throws -> StoredBackups {
        let backups: [String] = starts.map {
            #"{"label":"\#($0)F","type":"full","database":{"id":1,"repo-key":1},"timestamp":{"start":\#($0)}}"#
        }
        let info: String = """
            [{"repo":[{"key":1,"status":{"code":0}}],"db":[{"id":1,"repo-key":1,"system-id":7}],
              "backup":[\(backups.joined(separator: ","))]}]
            """
        return try StoredBackups.all(info: try JSONParser.parse(Array(info.utf8)), systemIdentifier: 7)[0].get()
    }

    @Test func `a data backup is due if there is none, or the newest is older than three quarters of the maximum age`() throws {
        #expect(try stored(startedAt: []).isDue(maxAgeSeconds: 400, now: 1_000))
        let two: StoredBackups = try stored(startedAt: [10, 1_000])
        #expect(!two.isDue(maxAgeSeconds: 400, now: 1_300) && two.isDue(maxAgeSeconds: 400, now: 1_301))
    }

    @Test(
        arguments: [
            ("{}", true), (#"{"series":"default","retention":"7d","splay":"5m","copy_to":["/store"]}"#, true),
            (#"{"series":"pre-upgrade"}"#, false), (#"{"no_data":true}"#, false), (#"{"if_leader":true}"#, false),
            (#"{"all_nodes":true}"#, false), (#"{"stale":true}"#, false), (#"{"offline":true}"#, false), (#"{"dir":"/b"}"#, false),
            (#"{"copy_to":["-"]}"#, false),
        ] as [(String, Bool)])
    func `only a plain backup takes it`(options: String, isPlain: Bool) throws {
        #expect(try JSONText.decode(BackupInput.self, from: Array(options.utf8)).isPlain == isPlain)
    }
}
