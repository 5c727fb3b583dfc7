import ClusterModel
import Glibc
import Host

/// How WAL comes from the archive: managed for the cluster, else as one of `postgresql.clone.methods` does it.
extension PostgresSettingsInput {
    /// As the present settings file has it; nil: nobody said.
    func restoreCommand() throws(BastionError) -> String? {
        let file = try Files.read(settingsFile) ?? ""
        return (SettingsText(file).value(of: SettingsFile.restoreSetting) ?? methodRestoreCommand).flatMap { $0.isEmpty ? nil : $0 }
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
        guard let account = UserAccount(id: id) else { return ("postgres", "/") }
        let user = (account.name, account.home)
        users.value[id] = user
        return user
    }

    /// An offline restore changes the user of its process.
    private static let users: LiveValue<[uid_t: (name: String, home: String)]> = LiveValue([:])
}
