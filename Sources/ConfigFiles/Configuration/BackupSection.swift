import ClusterModel
import Host

/// Where and how long the cluster state is kept.
extension NodeConfiguration {
    package struct Backup: Sendable, Hashable {
        package var directory = "/backup/pgbastion"
        package var retention = Retention()
        package var maxAge = Duration.seconds(26 * 3600)
        package var drillMaxAge = Duration.seconds(100 * 86400)
        package var dataMaxAge: Duration = .seconds(8 * 86400)
        package var requiresMount = false
        package var copyTo: [String] = []
        package var rcloneConfiguration: String?
        var configuredRecipients: [String] = []
        var configuredIdentityFile: String?
        /// The backup key, if this node has one.
        package var keyFile: String?
        package var includesRunbooks = true
        package var lockWait = Duration.zero
        package var splay = Duration.zero
        package var pingURL: Secret?
        package var textfile: String?
        package init() {}

        package static let keyName: String = "backup.key"

        package static func keyPath(besideConfiguration path: String) -> String { "\(Paths.enclosingDirectory(of: path))/\(keyName)" }

        /// Those of `backup.encrypt_to`, and the backup key.
        package var recipients: [String] { recipients(replacingConfigured: nil) }
        package var identityFile: String? { configuredIdentityFile ?? keyFile }

        /// - Parameter given: `--encrypt-to`. The backup key stays, or the recovery kit could not open the backup.
        package func recipients(replacingConfigured given: [String]?) -> [String] {
            (given.flatMap { $0.isEmpty ? nil : $0 } ?? configuredRecipients) + [keyFile].compactMap(\.self)
        }
    }

    package struct Retention: Sendable, Hashable {
        package var last = 7
        package var hourly = 24
        package var daily = 7
        package var weekly = 5
        package var monthly = 12
        package var within = Duration.seconds(7 * 86400)
        package var minimumRedundancy = 3
    }
}

extension ValueKind where Value == [String] {
    /// Unlike other kinds, it does not quote a wrong value, which may contain credentials.
    fileprivate static var backupLocations: ValueKind {
        let list = ValueKind.list(of: "an absolute path or an off-site location", .pattern("^(/|[^/]+:).*$")) { $0 }
        return ValueKind(expected: list.expected, form: list.form, isList: true) { reader in
            guard let values = list.read(reader) else { return nil }
            do throws(BastionError) {
                for value in values where !value.hasPrefix("/") {
                    guard case .remote = try BackupLocation(parsing: value) else {
                        throw BastionError(.usage, "a value is not \(list.expected)", hint: "use \(BackupLocation.forms)")
                    }
                }
                return values
            } catch {
                reader.collector.error("\"\(reader.name)\": \(error.message)", at: reader.node.position, hint: error.hint)
                return nil
            }
        } show: {
            list.show($0)
        }
    }
}

extension ConfigurationKey {
    private static let times: ClosedRange<Duration> = .zero ... .seconds(3650 * 86400)
    private static let counts = 0...100_000

    static let backupKeys: [ConfigurationKey] = [
        Self("backup.dir", \.backup.directory, .path, "directory", .reload),
        Self("backup.retention.keep_last", \.backup.retention.last, .integer(counts), "number of newest backups to keep", .reload),
        Self("backup.retention.keep_hourly", \.backup.retention.hourly, .integer(counts), "number of hourly backups to keep", .reload),
        Self("backup.retention.keep_daily", \.backup.retention.daily, .integer(counts), "number of daily backups to keep", .reload),
        Self("backup.retention.keep_weekly", \.backup.retention.weekly, .integer(counts), "number of weekly backups to keep", .reload),
        Self("backup.retention.keep_monthly", \.backup.retention.monthly, .integer(counts), "number of monthly backups to keep", .reload),
        Self(
            "backup.retention.keep_within", \.backup.retention.within, .duration(.zero ... .seconds(36_500 * 86400)),
            "keep all backups within this time of the newest valid one", .reload),
        Self(
            "backup.retention.min_redundancy", \.backup.retention.minimumRedundancy, .integer(counts),
            "minimum number of valid backups to keep", .reload),
        Self("backup.max_age", \.backup.maxAge, .duration(times), "warn if the newest backup is older", [.reload, .cluster]),
        Self("backup.drill_max_age", \.backup.drillMaxAge, .duration(times), "the same for restore drills", .reload),
        Self("backup.data_max_age", \.backup.dataMaxAge, .duration(times), "the same for data backups; due at 3/4 of it", .reload),
        Self("backup.require_mount", \.backup.requiresMount, .flag, "refuse a directory on the root file system", .reload),
        Self(
            "backup.copy_to", \.backup.copyTo, .backupLocations, "further directories and off-site locations", .reload,
            standard: "empty", example: "[/mnt/backup/pgbastion]"),
        Self(
            "backup.rclone_config", \.backup.rcloneConfiguration, .optional(.path), "file that defines rclone remotes", .reload,
            standard: "rclone's default", example: "/etc/pgbastion/rclone.conf"),
        Self(
            "backup.encrypt_to", \.backup.configuredRecipients,
            .list(of: "an age or SSH public key, or the absolute path of a file of them") { text in
                ["age1", "ssh-", "/"].contains(where: text.hasPrefix) ? text : nil
            }, "backups are encrypted with age for these recipients, besides backup.key", .reload, standard: "none",
            example: "[/etc/pgbastion/backup-recipients]"),
        Self(
            "backup.identity_file", \.backup.configuredIdentityFile, .optional(.path), "age private key that decrypts backups", .reload,
            standard: "backup.key beside this file", example: "/etc/pgbastion/backup-identity"),
        Self("backup.include_runbooks", \.backup.includesRunbooks, .flag, "include site runbooks in backups", .reload),
        Self("backup.lock_wait", \.backup.lockWait, .duration(times), "how long to wait for another backup", .reload),
        Self("backup.splay", \.backup.splay, .duration(times), "random delay before the start", .reload),
        Self(
            "backup.ping_url", \.backup.pingURL, .secret, "URL to ping after each run; treated as a secret", .reload,
            example: "https://example.org/ping"),
        Self(
            "backup.textfile", \.backup.textfile, .text, "metrics file", .reload,
            example: "/var/lib/prometheus/node-exporter/pgbastion.prom"),
    ]
}
