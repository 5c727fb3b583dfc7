import ClusterModel
import Glibc
import Host

/// File operations in one remote directory, through the `rclone` program. Credentials are never passed as arguments.
struct Rclone: Sendable {
    /// Limits: an unreachable or stalled server fails the command instead of hanging it. `RCLONE_*` variables override them.
    private static let limits: [String: String] = [
        "RCLONE_CONTIMEOUT": "10s", "RCLONE_TIMEOUT": "60s", "RCLONE_RETRIES": "2", "RCLONE_LOW_LEVEL_RETRIES": "3",
    ]
    /// rclone's exit statuses for a missing directory and a missing file.
    private static let notFound: Set<Int32?> = [3, 4]

    let remote: BackupLocation.Remote
    private let tool: ExternalTool
    private let directory: String

    /// - Parameter credentials: Variables that apply unless this process has them.
    package init(remote: BackupLocation.Remote, configurationFile: String?, credentials: [String: String]) {
        self.remote = remote
        var defaults = Self.limits
        var explicit: [String: String] = [:]
        defaults["RCLONE_CONFIG"] = configurationFile
        defaults.merge(credentials) { $1 }
        // systemd sets no HOME for a service that runs as root, and ~/.aws is found through it.
        defaults["HOME"] = Self.home
        let backend: String
        switch remote.service {
        case .configured(let name): backend = name
        case .s3:
            backend = ":s3"
            defaults.merge(Self.s3Defaults(for: remote) { ExternalTool.variable($0) ?? credentials[$0] }) { $1 }
        case .sftp(let user, let host, let port):
            backend = ":sftp"
            defaults.merge(Self.sftpDefaults) { $1 }
            explicit = ["host": host, "user": user, "port": port.map { "\($0)" }].compactMapValues { $0 }
        }
        var environment = defaults.filter { ExternalTool.variable($0.key) == nil }
        // These would change the output that is read here.
        environment.merge(["RCLONE_VERBOSE": "0", "RCLONE_PROGRESS": "false", "RCLONE_INTERACTIVE": "false"]) { $1 }
        for (name, value) in explicit.merging(remote.options, uniquingKeysWith: { $1 }) {
            environment["RCLONE_\(backend.dropFirst())_\(name)".uppercased()] = value
        }
        tool = ExternalTool(program: "rclone", environment: environment)
        directory = "\(backend):\(remote.path)" + (remote.path.isEmpty || remote.path.hasSuffix("/") ? "" : "/")
    }

    private static var home: String { UserAccount.current?.home ?? "/" }

    private static func s3Defaults(for remote: BackupLocation.Remote, variable: (String) -> String?) -> [String: String] {
        let endpoint =
            remote.options["endpoint"]
            ?? ["RCLONE_S3_ENDPOINT", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"].compactMap(variable).first
        let values: [String: String?] = [
            "RCLONE_S3_ENV_AUTH": "true", "RCLONE_S3_ENDPOINT": endpoint, "RCLONE_S3_PROVIDER": endpoint == nil ? "AWS" : "Other",
            "RCLONE_S3_REGION": variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION"),
            // A mistyped bucket is an error, not a new bucket.
            "RCLONE_S3_NO_CHECK_BUCKET": "true",
        ]
        return values.compactMapValues { $0 }
    }

    /// OpenSSH's default files. Without a known-hosts file rclone would accept any host key.
    private static var sftpDefaults: [String: String] {
        let ssh = home + "/.ssh/"
        let key = ["id_ed25519", "id_ecdsa", "id_rsa"].map { ssh + $0 }.first { Files.isReadable($0) }
        let values: [String: String?] = [
            "RCLONE_SFTP_KNOWN_HOSTS_FILE": ssh + "known_hosts", "RCLONE_SFTP_KEY_FILE": key,
            // Uploads are read back, so the account needs no shell for checksums.
            "RCLONE_SFTP_DISABLE_HASHCHECK": "true", "RCLONE_SFTP_SHELL_TYPE": "none",
            // Each is an SSH connection, and sshd drops connections at random beyond MaxStartups.
            "RCLONE_CHECKERS": "1", "RCLONE_TRANSFERS": "2",
        ]
        return values.compactMapValues { $0 }
    }

    /// File sizes by name; empty if the directory does not exist.
    package func list() async throws(BastionError) -> [String: Int64] {
        let outcome = try await tool.run(["lsjson", "--quiet", "--files-only", "--no-modtime", "--no-mimetype", directory])
        if Self.notFound.contains(outcome.exitStatus) { return [:] }
        try check(outcome, action: "list")
        var sizes: [String: Int64] = [:]
        for file in try JSONParser.parse(outcome.output).elements ?? [] {
            // Safety: these names become local paths and lines of a file list.
            guard let name = file["Name"]?.string, !name.utf8.contains(where: { $0 < 0x20 || $0 == UInt8(ascii: "/") }) else { continue }
            sizes[name] = file["Size"]?.integer
        }
        return sizes
    }

    /// Files that do not exist are skipped.
    func download(_ names: [String], into staging: StagingDirectory) async throws(BastionError) {
        try await run(["copy", directory, staging.path], on: names, action: "download from")
    }

    func upload(_ names: [String], from localDirectory: String) async throws(BastionError) {
        try await run(["copy", "--no-check-dest", localDirectory, directory], on: names, action: "upload to")
    }

    /// Files that do not exist are skipped.
    package func delete(_ names: [String]) async throws(BastionError) {
        try await run(["delete", directory], on: names, action: "delete in")
    }

    package func rename(_ name: String, to newName: String) async throws(BastionError) {
        let outcome = try await tool.run(["moveto", "--quiet", directory + name, directory + newName])
        try check(outcome, action: "rename in")
    }

    private func run(_ command: [String], on names: [String], action: String) async throws(BastionError) {
        guard !names.isEmpty else { return }
        let staging = try StagingDirectory()
        defer { staging.delete() }
        try DurableFiles.replace(names.map { $0 + "\n" }.joined(), at: staging.path + "/names")
        let outcome = try await tool.run(command + ["--quiet", "--max-depth", "1", "--files-from-raw", staging.path + "/names"])
        try check(outcome, action: action)
    }

    private func check(_ outcome: ExternalTool.Outcome, action: String) throws(BastionError) {
        guard outcome.exitStatus != 0 else { return }
        // The last log entry sums up; each entry begins with a date and a time.
        let last = outcome.errorLines.lastIndex { $0.first?.isNumber == true } ?? 0
        let words = outcome.errorLines[last...].flatMap { $0.split(whereSeparator: \.isWhitespace) }.drop { $0.first?.isNumber == true }
        throw BastionError(
            .io, "could not \(action) \"\(remote.text)\"", detail: "rclone: " + words.joined(separator: " ").prefix(600), hint: hint)
    }

    private var hint: String {
        switch remote.service {
        case .s3: "check the bucket, ?endpoint= or ?region=, and this user's ~/.aws/credentials or AWS_* variables"
        case .sftp(_, let host, _):
            "check space and permissions there, this user's SSH key, and that known_hosts has all keys of `ssh-keyscan \(host)`"
        case .configured(let name): "check the rclone remote \"\(name)\"; for an SSH host write USER@\(name):PATH, for a directory ./PATH"
        }
    }
}
