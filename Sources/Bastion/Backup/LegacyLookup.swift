import BackupArchive
import ClusterModel
import ConfigFiles
import Glibc
import Operations

extension OfflineCommands {
    /// Reading an archive works also where there is no configuration file, with `--dir` or a path.
    func place(_ input: BackupInput) throws(BastionError) -> (repository: BackupRepository, clusterName: String) {
        if access(configurationPath, F_OK) != 0, let directory = input.dir {
            return (BackupRepository(directory: directory, reload: StateReloading.reload), "main")
        }
        let configuration = try configuration()
        return (repository(input.dir ?? configuration.backup.directory, configuration), configuration.cluster.name)
    }

    func repository(_ directory: String, _ configuration: NodeConfiguration) -> BackupRepository {
        let passed = passed
        var repository = BackupRepository(directory: directory, reload: StateReloading.reload) { passed(.repository($0)) }
        repository.requireMount = configuration.backup.requiresMount
        repository.newDirectoryOwner = configuration.postgresql?.dataDirectory ?? configuration.raft.dataDirectory
        return repository
    }

    func resolve(_ word: String, _ place: (repository: BackupRepository, clusterName: String)) throws(BastionError) -> String {
        guard word.hasPrefix("@") else { return try place.repository.resolve(word, clusterName: place.clusterName) }
        let milliseconds = try TimeArgument.milliseconds(String(word.dropFirst()), now: ArchiveTime.now.description, field: "archive")
        let exact = ArchiveTime(seconds: milliseconds / 1_000)
        return try place.repository.resolve("@\(exact)", clusterName: place.clusterName)
    }
    /// The repository that an archive named by its path lies in.
    func beside(_ path: String) -> BackupRepository {
        let folder = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        return BackupRepository(directory: folder.isEmpty ? "/" : folder, reload: StateReloading.reload)
    }

    func name(_ path: String) -> String { path.lastIndex(of: "/").map { String(path[path.index(after: $0)...]) } ?? path }
}
