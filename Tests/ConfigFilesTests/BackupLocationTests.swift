import ClusterModel
import Testing

@testable import ConfigFiles

/// A location is a directory, a supported remote, or an error.
struct BackupLocationTests {
    @Test(arguments: [
        ("s3://bucket/a?endpoint=http://h:9000", BackupLocation.Remote.Service.s3, "bucket/a"),
        ("sftp://u@h:2222/srv/b", .sftp(user: "u", host: "h", port: 2222), "/srv/b"),
        ("SFTP://h/~/b", .sftp(user: nil, host: "h", port: nil), "b"), ("u@h:b", .sftp(user: "u", host: "h", port: nil), "b"),
        ("u@[::1]:/b", .sftp(user: "u", host: "[::1]", port: nil), "/b"), ("vault:", .configured(name: "vault"), ""),
    ])
    func `remote forms are parsed`(text: String, service: BackupLocation.Remote.Service, path: String) throws {
        guard case .remote(let remote) = try BackupLocation(parsing: text) else { throw BastionError(.failed, "not remote") }
        #expect(remote.service == service && remote.path == path)
    }

    @Test(arguments: ["/backup/10:00", "./s3:", "relative", "a/b@c:d"])
    func `a colon after a slash belongs to a directory`(text: String) throws {
        #expect(try BackupLocation(parsing: text) == .directory(text))
    }

    @Test(arguments: [
        "", "gs://b", "https://h/x", "file:///x", "s3://", "s3:///x", "s3://b?typo=1", "sftp://h:0/x", "sftp:///x", "@h:x", "-x:y",
        "s3://id:HUSH@b", "s3://id:a/HUSH@b", "sftp://u:HUSH@h/x", "ftp://u:HUSH@h", "u:HUSH@h:/x", "s3://b?secret_access_key=HUSH",
        ":s3,secret_access_key=HUSH:b", "s3://b?endpoint=https://u:HUSH@h",
    ])
    func `anything else is refused in options and configuration, without repeating credentials`(text: String) throws {
        let error = try #require(throws: BastionError.self) { try BackupLocation(parsing: text) }
        #expect(error.code == .usage && !"\(error)".contains("HUSH"))
        let errors = try #require(throws: ConfigurationErrors.self) {
            try ConfigurationFile.parse(text: "node: {name: a, address: 127.0.0.1}\nbackup: {copy_to: ['\(text)']}\n")
        }
        #expect("\(errors.diagnostics)".contains("backup.copy_to") && !"\(errors.diagnostics)".contains("HUSH"))
    }
}
