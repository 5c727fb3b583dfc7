import BackupArchive
import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import HTTPAPI
import Host
import LocalNode
import NodeCore
import Operations

/// The operations on backups, `BackupOperations`.
package struct BackupCommands: Sendable {
    package let configurationPath: String
    /// A way to a daemon; asked for when it is needed, since most of these work without one.
    package let connect: @Sendable () throws(BastionError) -> any OperationInvoker
    /// Progress, notes and warnings for people.
    package let note: @Sendable (String) -> Void
    /// Set for a command of an operator or of cron, and heard even with `-q`. Only such a command takes a data backup that is due, and
    /// objects to a missing one; a step of another procedure does what it is told.
    package var warnOperator: (@Sendable (String) -> Void)?
    /// The run that has locked the cluster, if this is one of its steps.
    package var lock: (runID: String, fencing: UInt64)?
    /// Told of every point of the write protocol of a backup at which a crash is tested.
    package var passed: @Sendable (BackupStep) -> Void = { _ in }

    package init(
        configurationPath: String, connect: @escaping @Sendable () throws(BastionError) -> any OperationInvoker,
        note: @escaping @Sendable (String) -> Void
    ) {
        self.configurationPath = configurationPath
        self.connect = connect
        self.note = note
    }

    /// - Parameters:
    ///   - input: Checked against the definition.
    ///   - dryRun: Check, and say what would be done.
    package func run(_ operation: String, input: JSONValue, dryRun: Bool = false) async throws(BastionError) -> OperationResult {
        let input = try JSONText.decode(BackupInput.self, from: input)
        switch operation {
        case BackupOperations.create.name:
            var result = try await create(input, dryRun: dryRun)
            guard result.data["data_backup"] == nil, !result.names.isEmpty else { return result }
            let reminder = "\ncluster state only: no table data is saved in this backup"
            result.text += reminder
            result.wideText += reminder
            return result
        case BackupOperations.list.name: return try OperationResult(try await BackupListing(commands: self, input: input).output())
        case BackupOperations.show.name: return try await show(input)
        case BackupOperations.verify.name: return try OperationResult(try await verify(input))
        case BackupOperations.prune.name: return try OperationResult(try await prune(input, dryRun: dryRun))
        case BackupOperations.keep.name: return try OperationResult(try await pin(input, true, dryRun: dryRun))
        case BackupOperations.unkeep.name: return try OperationResult(try await pin(input, false, dryRun: dryRun))
        case BackupOperations.diff.name: return try OperationResult(try await diff(input))
        default: throw BastionError(.internal, "\"\(operation)\" is not a backup operation")
        }
    }

    // MARK: parts

    /// The configuration, without the token file, which an operator need not be able to read.
    package func configuration() throws(BastionError) -> NodeConfiguration {
        try ConfigurationEntry.load(configurationPath, tokenFiles: .skip).configuration
    }

    /// Reading archives needs no configuration file, and a broken one matters only if it has to name the location.
    func lookup(_ input: BackupInput) throws(BastionError) -> ArchiveLookup {
        let words = (input.archive?.words ?? []) + [input.a, input.b].compactMap { $0 }
        var loaded: NodeConfiguration?
        do throws(BastionError) { loaded = try configuration() } catch {
            let namesLocation = input.dir != nil || !words.isEmpty && words.allSatisfy(ArchiveLookup.isAddress)
            let isAbsent = configurationPath == NodeConfiguration.defaultPath && Files.isMissing(configurationPath)
            guard namesLocation || isAbsent else { throw error }
        }
        return try ArchiveLookup(location: input.dir, identity: input.identity, configuration: loaded)
    }

    func policy(_ configuration: NodeConfiguration, keepWithin: Duration?) -> RetentionPolicy {
        let retention = configuration.backup.retention
        var policy = RetentionPolicy()
        policy.keepLast = retention.last
        policy.keepHourly = retention.hourly
        policy.keepDaily = retention.daily
        policy.keepWeekly = retention.weekly
        policy.keepMonthly = retention.monthly
        policy.keepWithinSeconds = (keepWithin ?? retention.within).components.seconds
        policy.minRedundancy = retention.minimumRedundancy
        return policy
    }
}

extension BastionError {
    /// Message, detail and hint, for a list of failures.
    var oneLine: String { [message, detail].compactMap { $0 }.joined(separator: ": ") + (hint.map { " (\($0))" } ?? "") }
}

/// The points of `backup create` at which a crash is tested, those of the repository among them.
package enum BackupStep: Sendable, Hashable {
    case repository(BackupRepository.Step)
    case fetched, copied, pruned, recorded, measured, pinged

    package var name: String {
        switch self {
        case .repository(let step): step.rawValue
        default: "\(self)"
        }
    }
}
