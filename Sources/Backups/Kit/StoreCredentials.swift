import ClusterModel
import ConfigFiles
import Host

/// What rclone needs to reach the locations of a recovery kit. Invariant: never logged.
struct StoreCredentials: Codable, Sendable {
    private static let accessKey: String = "AWS_ACCESS_KEY_ID"
    private static let keyVariables: [String] = [accessKey, "AWS_SECRET_ACCESS_KEY"]
    private static let placeVariables: [String] = [
        "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_PROFILE", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "RCLONE_S3_ENDPOINT",
    ]
    private static let rcloneFile: String = "RCLONE_CONFIG"
    private static let awsFile: String = "AWS_SHARED_CREDENTIALS_FILE"
    private static let awsSettingsFile: String = "AWS_CONFIG_FILE"

    var variables: [RecoveryKit.Entry] = []
    /// Each is named after the variable that tells rclone its path.
    var files: [RecoveryKit.Entry] = []

    /// Those of this process and its user. Temporary S3 credentials would have expired at a restore.
    static func collect(
        for locations: [String], rcloneConfiguration: String?, variable: (String) -> String? = ExternalTool.variable
    ) -> StoreCredentials {
        let home: String = variable("HOME") ?? UserAccount.current?.home ?? "/"
        var (names, paths): ([String], [String: String]) = ([], [:])
        for service in locations.compactMap(service) {
            switch service {
            case .s3:
                names = placeVariables + (variable("AWS_SESSION_TOKEN") == nil ? keyVariables : [])
                paths[awsSettingsFile] = home + "/.aws/config"
                if variable(accessKey) == nil { paths[awsFile] = home + "/.aws/credentials" }
            case .configured: paths[rcloneFile] = rcloneConfiguration ?? home + "/.config/rclone/rclone.conf"
            case .sftp: break
            }
        }
        return StoreCredentials(
            variables: names.compactMap { name in variable(name).map { RecoveryKit.Entry(name: name, text: $0) } },
            files: paths.sorted(by: <).compactMap { name, path in
                Files.text(of: variable(name) ?? path).map { RecoveryKit.Entry(name: name, text: $0) }
            })
    }

    var rcloneConfiguration: String? { files.first { $0.name == Self.rcloneFile }?.text }

    /// What `location` needs and these credentials lack.
    func need(of location: String) -> String? {
        switch Self.service(of: location) {
        case nil: "a mount with \(location)"
        case .sftp(_, let host, _)?: "rclone, and an ssh key for \(host)"
        case .configured(let name)?: rcloneConfiguration == nil ? "rclone, with the remote \(name)" : "rclone"
        case .s3?:
            (variables + files).contains { [Self.accessKey, Self.awsFile].contains($0.name) }
                ? "rclone" : "rclone, and credentials or an instance role for \(location)"
        }
    }

    /// The variables for rclone, after the files were written to `staging`.
    func environment(in staging: StagingDirectory) throws(BastionError) -> [String: String] {
        var environment: [String: String] = [:]
        for entry in variables where (Self.keyVariables + Self.placeVariables).contains(entry.name) { environment[entry.name] = entry.text }
        for file in files where [Self.rcloneFile, Self.awsFile, Self.awsSettingsFile].contains(file.name) {
            let path: String = "\(staging.path)/\(file.name)"
            try DurableFiles.replace(file.text, at: path)
            environment[file.name] = path
        }
        return environment
    }

    private static func service(of location: String) -> BackupLocation.Remote.Service? {
        do throws(BastionError) {
            if case .remote(let remote) = try BackupLocation(parsing: location) { return remote.service }
        } catch {}
        return nil
    }
}
