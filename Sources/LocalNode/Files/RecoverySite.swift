import BackupArchive
import ClusterModel
import ConfigFiles
import FailoverCore
import FoundationEssentials
import Glibc
import Host
import PostgresControl
import RaftIO

/// One node's configuration and Raft directory, as the commands see them that replace the directory of a stopped daemon.
package struct RecoverySite: Sendable {
    package let configuration: NodeConfiguration
    package let configurationPath: String
    package let swap: DirectorySwap
    /// `root@host`
    package let by: String

    package var directory: String { swap.path }
    package var node: NodeName { configuration.node.name }
    package var clusterName: String { configuration.cluster.name }

    /// Reads the configuration as the daemon does, so that the other members recognise this node.
    ///
    /// - Parameter tokenFiles: `.skip` only for work that contacts no member.
    /// - Throws: `.invalidConfiguration`.
    package init(
        configurationPath: String, tokenFiles: TokenFileAccess = .standard,
        passed: @escaping @Sendable (DirectorySwap.Step) -> Void = { _ in }
    ) throws(BastionError) {
        let configuration: NodeConfiguration = try ConfigurationEntry.load(configurationPath, tokenFiles: tokenFiles).configuration
        self.init(configuration: configuration, configurationPath: configurationPath, passed: passed)
    }

    package init(
        configuration: NodeConfiguration, configurationPath: String,
        passed: @escaping @Sendable (DirectorySwap.Step) -> Void = { _ in }
    ) {
        self.configuration = configuration
        self.configurationPath = configurationPath
        swap = DirectorySwap(configuration.raft.dataDirectory, passed: passed)
        by = RecoverySite.caller()
    }

    /// Without its secrets; nil on a machine that has no configuration file.
    package static func configurationIfPresent(at path: String) throws(BastionError) -> NodeConfiguration? {
        guard SiteFile(path: path, text: "").exists else { return nil }
        return try RecoverySite(configurationPath: path, tokenFiles: .skip).configuration
    }

    /// Now, or the next second in which nothing was kept yet.
    package func stamp() throws(BastionError) -> WallTime {
        var time = WallTime(seconds: WallTime.now.seconds)
        var taken: [String] = []
        guard Files.isReachable(Paths.enclosingDirectory(of: directory)) else { return time }
        for kind in ["restore", "pre-restore", "pre-recover", "undone", "reset", "old-copy"] { taken += try swap.siblings(kind) }
        while taken.contains(where: { $0.hasSuffix("-\(time.compact)") }) { time.milliseconds += 1_000 }
        return time
    }

    /// Who the new directory belongs to: as the old one, else the service user.
    package var owner: FileOwner? {
        if let owner = FileOwner(of: directory) { return owner }
        if let data = configuration.postgresql?.dataDirectory.flatMap({ FileOwner(of: $0) }), data.user != 0 { return data }
        return UserAccount(name: "postgres")?.owner
    }

    /// Refuses while a daemon runs, or another command replaces the directory. Changes nothing.
    package func requireStopped() throws(BastionError) { try DirectoryHold.requireFree(configuration.raft.dataDirectory) }

    /// Nobody else uses or replaces the directory while this value lives.
    package func hold() throws(BastionError) -> DirectoryHold {
        do throws(BastionError) { return try DirectoryHold(configuration.raft.dataDirectory) } catch { throw asCommandError(error) }
    }

    package var ownAddress: MemberProbe.Address {
        .init(name: nil, host: configuration.node.address.text, port: configuration.raft.bindPort.number)
    }

    /// Another name for this machine: a node that takes a former one's place (`--as-new-node`).
    package func isHere(_ record: NodeRecord) -> Bool {
        ownAddress.isSamePlace(as: MemberProbe.Address(name: nil, host: record.host, port: record.raftPort))
    }

    /// `host:port` of every other node that the configuration, the state and this machine's memory know.
    package func otherMembers(in state: ClusterState?) -> [MemberProbe.Address] {
        var all = configuration.cluster.peers.map { MemberProbe.Address(name: nil, host: $0.host.text, port: $0.port.number) }
        all += RememberedMembers(configuration).load().map { .init(name: nil, host: $0.host, port: $0.port) }
        // Members after former ones: an address that was given to another node is that node's.
        let known = (state?.sortedNodes ?? []).filter(\.isFormerMember) + (state?.memberNodes ?? [])
        all += known.filter { $0.name != node }.map { .init(name: $0.name, host: $0.host, port: $0.raftPort) }
        var found: [MemberProbe.Address] = []
        // The last one has the name, when several know the address.
        for address in all.reversed() where !address.isSamePlace(as: ownAddress) && !found.contains(where: { $0.isSamePlace(as: address) })
        {
            found.append(address)
        }
        return found.sorted { ($0.name?.rawValue ?? "~", $0.host, $0.port) < ($1.name?.rawValue ?? "~", $1.host, $1.port) }
    }

    /// Room for the new directory where it is written.
    package func requireRoom(for bytes: Int) throws(BastionError) {
        var folder = swap.isMountPoint ? directory : Paths.enclosingDirectory(of: directory)
        while Files.isMissing(folder) { folder = Paths.enclosingDirectory(of: folder) }
        guard Files.isWritable(folder) else {
            throw refusal(.io, "io", "the directory \"\(folder)\" cannot be written", detail: SystemError.last.text)
        }
        guard let free = DiskSpace.freeBytes(at: folder) else {
            throw refusal(.io, "io", "the file system of \"\(folder)\" cannot be examined", detail: SystemError.last.text)
        }
        guard free >= bytes else {
            throw refusal(.io, "no_space", "\"\(folder)\" lacks space for the new directory", detail: "\(free) bytes free, \(bytes) needed")
        }
    }

    package var deleter: TreeDeleter { TreeDeleter(logDirectory: configuration.node.stateDirectory) }

    /// An empty directory takes the place of the old one.
    package func moveAside(to aside: String) throws(BastionError) {
        let empty = swap.sibling("restore", String(aside.split(separator: "-").last ?? "new"))
        try StagedDirectory.makeEmpty(empty, owner: owner)
        do throws(BastionError) { _ = try swap.replace(by: empty, keepingAs: aside) } catch {
            // Removes nothing but an empty directory.
            FileEntry(empty).deleteEmptyDirectory()
            throw error
        }
    }

    private static func caller() -> String {
        var host = [CChar](repeating: 0, count: 256)
        gethostname(&host, host.count - 1)
        let name = String(decoding: host.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return "\(UserAccount.current?.name ?? "\(geteuid())")@\(name)"
    }
}

/// A refusal with the id that programs look for.
package func refusal(
    _ code: ErrorCode, _ id: String, _ message: String, detail: String? = nil, hint: String? = nil, overridable: Bool = false
) -> BastionError {
    // Without a detail the check is named by whoever prints the error.
    BastionError(
        code, message, detail: detail.map { "check \(id): \($0)" }, hint: hint, checks: [FailedCheck(id: id, overridable: overridable)])
}

/// A full disk is 5 for a daemon, which tries again; for a command it is the end.
package func asCommandError(_ error: BastionError) -> BastionError {
    guard error.code == .unavailable else { return error }
    return refusal(.io, "no_space", error.message, detail: error.detail, hint: "free disk space, then run the command again")
}
