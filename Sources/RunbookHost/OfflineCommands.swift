import Backups
import ClusterModel
import Operations
import PatroniMigration
import Recovery

/// The operations that are carried out on this machine, `BackupOperations` and `RecoveryOperations`: JSON in, JSON out. Commands
/// and runbooks call the same code.
package struct OfflineCommands: Sendable {
    /// One operation with its arguments.
    private struct Work {
        /// Changes nothing.
        var rehearse: () async throws(BastionError) -> OperationRehearsal
        var run: () async throws(BastionError) -> OperationResult
    }

    var backups: BackupCommands

    package init(
        configurationPath: String, connect: @escaping @Sendable () throws(BastionError) -> any OperationInvoker,
        note: @escaping @Sendable (String) -> Void, warnOperator: (@Sendable (String) -> Void)? = nil
    ) {
        backups = BackupCommands(configurationPath: configurationPath, connect: connect, note: note)
        backups.warnOperator = warnOperator
    }

    private var configurationPath: String { backups.configurationPath }
    private var note: @Sendable (String) -> Void { backups.note }

    package func run(_ operation: OperationDefinition, _ input: JSONValue) async throws(BastionError) -> OperationResult {
        try await work(operation, input).run()
    }

    /// What it would do; throws what it would be refused with.
    package func rehearse(_ operation: OperationDefinition, _ input: JSONValue) async throws(BastionError) -> OperationRehearsal {
        try await work(operation, input).rehearse()
    }

    private func work(_ operation: OperationDefinition, _ input: JSONValue) throws(BastionError) -> Work {
        let input = try InputValidation.check(input, against: operation)
        switch operation.name {
        case RecoveryOperations.restore.name: return try restore(try JSONText.decode(RestoreInput.self, from: input))
        case RecoveryOperations.restoreBootstrap.name:
            var wanted = try JSONText.decode(RestoreInput.self, from: input)
            wanted.archive = wanted.archive ?? "latest"
            wanted.bootstrap = true
            return try restore(wanted)
        case RecoveryOperations.restoreUndo.name: return undo
        case RecoveryOperations.raftRecover.name: return try recover(try JSONText.decode(RecoverInput.self, from: input))
        case RecoveryOperations.nodeReset.name:
            let (recovery, wanted) = (recovery, try JSONText.decode(ResetInput.self, from: input))
            return Work { () throws(BastionError) in
                try await recovery.planReset(wanted)
            } run: { () throws(BastionError) in
                try await recovery.reset(wanted)
            }
        case RecoveryOperations.configInit.name:
            let task = ConfigurationInit(
                try JSONText.decode(ConfigInitInput.self, from: input), configurationPath: configurationPath, log: note)
            return Work { () throws(BastionError) in
                throw BastionError(.usage, "config init has no dry run")
            } run: { () throws(BastionError) in
                try await task.run()
            }
        case ArchiveOperations.push.name:
            let wanted = try JSONText.decode(ArchivePushInput.self, from: input)
            return Work { () throws(BastionError) in
                throw BastionError(.usage, "archive push has no dry run")
            } run: { () throws(BastionError) in
                try await LocalData(configurationPath: configurationPath, note: note).push(wanted)
            }
        case ArchiveOperations.setAside.name:
            let wanted = try JSONText.decode(SetAsideInput.self, from: input)
            return Work { () throws(BastionError) in
                try LocalData(configurationPath: configurationPath, note: note).planSetAside(wanted)
            } run: { () throws(BastionError) in
                try await LocalData(configurationPath: configurationPath, note: note).setAside(wanted)
            }
        case MigrationOperations.patroni.name:
            let task = PatroniImport(
                input: try JSONText.decode(MigratePatroniInput.self, from: input), configurationPath: configurationPath)
            return Work { () throws(BastionError) in
                throw BastionError(.usage, "without --write, migrate patroni changes nothing")
            } run: { () throws(BastionError) in
                try await task.run()
            }
        case MigrationOperations.step.name:
            let task = MigrationStepCommand(
                input: try JSONText.decode(MigrateStepInput.self, from: input), configurationPath: configurationPath)
            return Work { () throws(BastionError) in
                task.rehearsal
            } run: { () throws(BastionError) in
                try await task.run()
            }
        case DataBackupOperations.setup.name:
            let task = BackupSetup(input: try JSONText.decode(BackupSetupInput.self, from: input), commands: backups) {
                (drill) throws(BastionError) in
                try await run(BackupOperations.drill, drill)
            }
            return Work(rehearse: task.rehearse, run: task.run)
        default:
            return Work { () throws(BastionError) in
                let plan = try await backup(operation: operation.name, input: input, dryRun: true)
                return OperationRehearsal(OperationResult(text: plan.text, data: plan.data), name: "backup")
            } run: { () throws(BastionError) in
                try await backup(operation: operation.name, input: input, dryRun: false)
            }
        }
    }

    private func backup(operation: String, input: JSONValue, dryRun: Bool) async throws(BastionError) -> OperationResult {
        guard operation == BackupOperations.drill.name else { return try await backups.run(operation, input: input, dryRun: dryRun) }
        let drill = BackupDrill(input: try JSONText.decode(BackupDrillInput.self, from: input), commands: backups)
        return try OperationResult(try await drill.run())
    }

    private var recovery: RecoveryEntry { RecoveryEntry(configurationPath: configurationPath) }

    private var undo: Work {
        let recovery = recovery
        return Work(
            rehearse: { () throws(BastionError) in try recovery.planUndo() }, run: { () throws(BastionError) in try await recovery.undo() })
    }

    private func restore(_ input: RestoreInput) throws(BastionError) -> Work {
        guard [input.bootstrap == true, input.to != nil, input.section != nil, input.undo == true].count(where: { $0 }) == 1 else {
            throw BastionError(.usage, "restore needs exactly one of --bootstrap, --to DIR, --section NAME and --undo")
        }
        guard input.bootstrap == true || !(input.selectsData || input.set != nil || input.address != nil) else {
            throw BastionError(.usage, "--method, --data-backup, --target, --address and --set need --bootstrap")
        }
        if input.undo == true {
            guard input.archive == nil else { throw BastionError(.usage, "restore --undo takes no backup") }
            return undo
        }
        guard let archive = input.archive ?? input.kit.map({ _ in "latest" }) else {
            throw BastionError(.usage, "restore needs a backup: try `pgbastion backup list`")
        }
        let recovery = recovery
        if let directory = input.to {
            let plan = OperationResult(text: "\(archive) is unpacked into \(directory)")
            return Work { () throws(BastionError) in
                OperationRehearsal(plan, name: directory, subject: "directory")
            } run: { () throws(BastionError) in
                try await recovery.unpack(input, to: directory)
            }
        }
        guard input.section == nil else {
            let section = RestoreSection(configurationPath: configurationPath, connect: backups.connect)
            return Work { () throws(BastionError) in
                try await section.rehearse(input)
            } run: { () throws(BastionError) in
                try await section.run(input)
            }
        }
        return Work { () throws(BastionError) in
            try await recovery.planRestore(input)
        } run: { () throws(BastionError) in
            try await recovery.restore(input, note: note)
        }
    }

    private func recover(_ input: RecoverInput) throws(BastionError) -> Work {
        guard [input.plan, input.apply, input.undo].count(where: { $0 == true }) < 2 else {
            throw BastionError(.usage, "raft recover takes only one of --plan, --apply and --undo")
        }
        if input.undo == true { return undo }
        let (recovery, files, overrides) = (recovery, input.with ?? [], input.override ?? [])
        guard input.apply == true else {
            return Work { () throws(BastionError) in
                OperationRehearsal(try await recovery.recoverPlan(with: files), name: "")
            } run: { () throws(BastionError) in
                try await recovery.recoverPlan(with: files)
            }
        }
        return Work { () throws(BastionError) in
            try await recovery.planRecover(with: files, overrides: overrides)
        } run: { () throws(BastionError) in
            try await recovery.recover(with: files, overrides: overrides)
        }
    }
}
