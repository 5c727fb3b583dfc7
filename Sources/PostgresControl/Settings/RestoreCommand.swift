import ClusterModel
import Glibc

/// How WAL comes from the archive: managed for the cluster, else as one of `postgresql.clone.methods` does it.
extension PostgresSettingsInput {
    /// As the present settings file has it; nil: nobody said.
    func restoreCommand() throws(BastionError) -> String? {
        let file = try DurableFiles.read(settingsFile) ?? ""
        return (SettingsFile.value(of: SettingsFile.restoreSetting, in: file) ?? methodRestoreCommand).flatMap { $0.isEmpty ? nil : $0 }
    }

    var methodRestoreCommand: String? {
        for method in CopyMethod.order(copyMethods) {
            if let text = method.restoreCommand { return ArchiveCommand.filled(text, placeholders(method, dataDirectory)) }
        }
        return nil
    }

    func placeholders(_ method: CopyMethod, _ directory: String) -> [CopyMethod.Placeholder: [String]] {
        [
            .dataDirectory: [directory], .node: [nodeName], .cluster: [clusterName], .method: [method.name], .address: [nodeAddress],
            .user: [PostgresSettingsInput.serviceUser.name],
        ]
    }

    /// Whom this process belongs to.
    static var serviceUser: (name: String, home: String) {
        let id = geteuid()
        if let known = users.value[id] { return known }
        guard let entry = getpwuid(id) else { return ("postgres", "/") }
        let user = (String(cString: entry.pointee.pw_name), String(cString: entry.pointee.pw_dir))
        users.value[id] = user
        return user
    }

    /// An offline restore changes the user of its process.
    private static let users: LiveValue<[uid_t: (name: String, home: String)]> = LiveValue([:])
}
