import ClusterModel
import Host
import LocalNode
import Operations

/// Derives the configuration that all nodes share from the options of `backup setup` and what this node has.
struct RepositoryChoice {
    package let input: BackupSetupInput
    /// This node's; empty if pgBackRest is not configured.
    let existing: PgBackRestConfiguration
    /// From `--passphrase-file`.
    var passphrase: Secret?
    /// For a repository that needs a new one.
    let newPassphrase: Secret
    /// The cluster archives nowhere, so `existing` serves another one, such as the original of a copy.
    var isInherited: Bool = false
    var variable: (String) -> String? = ExternalTool.variable

    /// The options that tell one repository from another.
    private static let identifying: [String] = ["repo1-type", "repo1-path", "repo1-host", "repo1-s3-bucket", "repo1-s3-endpoint"]
    private static let forms: String = "use /DIRECTORY, USER@HOST:/PATH, or s3://BUCKET/PATH?region=REGION&endpoint=https://HOST"

    package func configuration() throws(BastionError) -> PgBackRestConfiguration {
        var wanted = existing.shared
        let isConfigured = !wanted.options.isEmpty
        var isNew = false
        // Other stanzas share the options in `[global]`.
        let isOnlyStanza: Bool = wanted.options.allSatisfy { ["global", wanted.stanza].contains(String($0.section.prefix { $0 != ":" })) }
        if let repo = input.repo {
            let location = try Self.options(location: repo)
            isNew = Self.identifying.contains { location[$0] != existing[$0] }
            guard !isNew || !isConfigured || isInherited && isOnlyStanza || input.replace == true else {
                throw refusal(
                    .preconditionFailed, "other_repository", "pgBackRest is configured for another repository on this node",
                    hint: "omit --repo to keep it, or add --replace; its backups stay where they are")
            }
            if isNew { wanted.removeOptions { name in ["type", "host", "s3-", "storage-"].contains { name.hasPrefix("repo1-" + $0) } } }
            // WAL is pushed to every repository.
            if isNew, isInherited { wanted.removeOptions { $0.prefixMatch(of: /repo\d+-/) != nil && !$0.hasPrefix("repo1-") } }
            for (name, value) in location.sorted(by: <) where isNew || name != "repo1-host-config" { wanted[name] = value }
            if location["repo1-type"] == "s3", let key = variable("AWS_ACCESS_KEY_ID"), let secret = variable("AWS_SECRET_ACCESS_KEY") {
                guard variable("AWS_SESSION_TOKEN") == nil else {
                    throw BastionError(
                        .usage, "cannot store temporary S3 credentials: archiving would stop when they expire",
                        hint: "use an access key without AWS_SESSION_TOKEN")
                }
                (wanted["repo1-s3-key"], wanted["repo1-s3-key-secret"]) = (key, secret)
            }
        } else if !isConfigured {
            throw BastionError(.usage, "--repo is needed: pgBackRest is not configured on this node", hint: Self.forms)
        }
        try chooseEncryption(in: &wanted, isNew: isNew)
        // Safety: a file without a retention keeps every backup, so only a new file gets a default.
        if let count = input.retentionFull ?? (isConfigured ? nil : 2) { wanted["repo1-retention-full"] = "\(count)" }
        wanted["start-fast"] = wanted["start-fast"] ?? "y"
        // By default pgBackRest keeps its locks in /tmp, and makes no backup while that is full. Locks that may be in use do not move.
        if !isConfigured { wanted["lock-path"] = "/dev/shm/pgbackrest" }
        for text in input.option ?? [] { try apply(option: text, to: &wanted) }
        guard input.retentionFull == nil || wanted.valueForBackup(of: "repo1-retention-full-type") != "time" else {
            throw BastionError(
                .usage, "--retention-full counts backups, but this repository's retention is in days",
                hint: "use --option repo1-retention-full=DAYS, or add --option repo1-retention-full-type=count")
        }
        guard wanted["repo1-type"] != "s3" || wanted["repo1-s3-key"] != nil || wanted["repo1-s3-key-type"] != nil else {
            throw BastionError(
                .usage, "the S3 repository has no credentials",
                hint: "export AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add --option repo1-s3-key-type=auto for an instance role")
        }
        if let broken = wanted.options.first(where: { $0.value.utf8.contains { $0 < 0x20 && $0 != 0x09 } }) {
            throw BastionError(.usage, "the value of \(broken.name) has a control character")
        }
        return wanted
    }

    /// Whether both name the same first repository.
    static func isSamePlace(_ first: PgBackRestConfiguration, _ second: PgBackRestConfiguration) -> Bool {
        func value(_ name: String, in configuration: PgBackRestConfiguration) -> String? {
            configuration[name] ?? ["repo1-type": "posix", "repo1-path": "/var/lib/pgbackrest"][name]
        }
        return identifying.allSatisfy { value($0, in: first) == value($0, in: second) }
    }

    private func chooseEncryption(in wanted: inout PgBackRestConfiguration, isNew: Bool) throws(BastionError) {
        let (isPlain, present) = (input.noEncryption == true, existing["repo1-cipher-pass"])
        guard !isPlain || passphrase == nil else { throw BastionError(.usage, "--no-encryption excludes --passphrase-file") }
        if isNew {
            wanted["repo1-cipher-type"] = isPlain ? nil : "aes-256-cbc"
            wanted["repo1-cipher-pass"] = isPlain ? nil : passphrase?.revealed ?? (isInherited ? nil : present) ?? newPassphrase.revealed
        } else if let passphrase, present == nil, existing["repo1-cipher-type"] == "aes-256-cbc" {
            // A configuration from a state backup lacks it.
            wanted["repo1-cipher-pass"] = passphrase.revealed
        } else if isPlain && present != nil || passphrase.map({ $0.revealed != present }) == true {
            throw refusal(
                .preconditionFailed, "encryption_fixed", "cannot change the encryption of an existing repository",
                hint: "omit --no-encryption and --passphrase-file, or name a new repository with --repo and --replace")
        }
    }

    /// An error never repeats the value, which may be a secret.
    private func apply(option text: String, to wanted: inout PgBackRestConfiguration) throws(BastionError) {
        let name = String(text.prefix { $0 != "=" })
        guard name != text, !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }) else {
            throw BastionError(.usage, "--option takes NAME=VALUE, with the name of a pgBackRest option", hint: "example: process-max=4")
        }
        guard !PgBackRestFiles.isSecret(option: name) else {
            throw BastionError(
                .usage, "--option \(name) would show a secret in the process list",
                hint: "use --passphrase-file or the AWS variables, or write it to \(PgBackRestConfiguration.path) on this node")
        }
        guard !PgBackRestConfiguration.isOfNode(name), !(Self.identifying + ["repo1-cipher-type"]).contains(name) else {
            throw BastionError(.usage, "--option cannot set \(name)", hint: "it follows from --repo, --no-encryption and the node")
        }
        let value = text.dropFirst(name.count + 1)
        wanted[name] = value.isEmpty ? nil : String(value)
    }

    private static func options(location: String) throws(BastionError) -> [String: String] {
        switch try BackupLocation(parsing: location) {
        case .directory(let path) where path.hasPrefix("/"): return ["repo1-path": Paths.absolute(path)]
        case .remote(let remote):
            if remote.service == .s3 { return try options(s3: remote) }
            guard case .sftp(let user?, let host, _) = remote.service, !location.contains("://"), remote.path.hasPrefix("/") else { break }
            return [
                "repo1-host": host.filter { !"[]".contains($0) }, "repo1-host-user": user, "repo1-path": Paths.absolute(remote.path),
                "repo1-host-config": PgBackRestConfiguration.noHostConfiguration,
            ]
        default: break
        }
        throw BastionError(.usage, "--repo is not a location for a pgBackRest repository", hint: forms)
    }

    private static func options(s3 remote: BackupLocation.Remote) throws(BastionError) -> [String: String] {
        if let name = remote.options.keys.sorted().first(where: { !["endpoint", "region"].contains($0) }) {
            throw BastionError(.usage, "--repo does not take ?\(name)=", hint: "set pgBackRest's own options with --option")
        }
        let (endpoint, bucket) = (remote.options["endpoint"], remote.path.prefix { $0 != "/" })
        guard let region = remote.options["region"] ?? endpoint.map({ _ in "us-east-1" }) else {
            throw BastionError(.usage, "--repo needs ?region=REGION or ?endpoint=https://HOST", hint: forms)
        }
        guard endpoint?.contains("://") != true || endpoint?.hasPrefix("https://") == true else {
            throw BastionError(.usage, "the S3 endpoint must use https", hint: "for a private CA, add --option repo1-storage-ca-file=FILE")
        }
        var options = [
            "repo1-type": "s3", "repo1-s3-bucket": String(bucket), "repo1-s3-region": region,
            "repo1-path": Paths.absolute("/" + remote.path.dropFirst(bucket.count)),
            "repo1-s3-endpoint": endpoint?.replacing("https://", with: "").filter { $0 != "/" } ?? "s3.\(region).amazonaws.com",
        ]
        if endpoint != nil { options["repo1-s3-uri-style"] = "path" }
        return options
    }
}
