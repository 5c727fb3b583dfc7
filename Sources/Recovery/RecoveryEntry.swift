import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import FailoverCore
import LocalNode
import Operations
import RaftIO

/// The commands `restore`, `raft recover` and `node reset` on this machine: what each would do, and doing it, for people and
/// programs.
package struct RecoveryEntry: Sendable {
    package let configurationPath: String

    package init(configurationPath: String) { self.configurationPath = configurationPath }

    private func site(tokenFiles: TokenFileAccess = .standard) throws(BastionError) -> RecoverySite {
        try RecoverySite(configurationPath: configurationPath, tokenFiles: tokenFiles)
    }

    // MARK: restore --bootstrap

    package func planRestore(_ options: RestoreInput) async throws(BastionError) -> OperationRehearsal {
        let bootstrap = try await RestoreBootstrap(configurationPath: configurationPath, input: options)
        let site = bootstrap.site
        let plan = try await bootstrap.plan()
        // The warnings are lines of the text.
        let result = OperationResult(
            text: RestoreText.plan(plan, site), data: RestoreText.data(plan, site), exitStatus: plan.warnings.isEmpty ? 0 : 2)
        return OperationRehearsal(result, name: site.clusterName)
    }

    package func restore(
        _ options: RestoreInput, note: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws(BastionError) -> OperationResult {
        let bootstrap = try await RestoreBootstrap(configurationPath: configurationPath, input: options)
        let site = bootstrap.site
        let plan = try await bootstrap.plan()
        let outcome = try await bootstrap.carryOut(plan, note: note)
        return OperationResult(
            text: RestoreText.outcome(outcome, "restored from \(plan.source.manifest.id)", site, RestoreText.notes(plan, outcome, site)),
            data: RestoreText.data(outcome, site, plan: RestoreText.data(plan, site)), warnings: outcome.warnings)
    }

    /// `restore ARCHIVE --to DIR`: verified in full, then unpacked by our own code. Needs no configuration.
    package func unpack(_ options: RestoreInput, to directory: String) async throws(BastionError) -> OperationResult {
        var options = options
        options.override = ["unsealed"]
        let archive = try await RestoreSource.open(options, configuration: try RecoverySite.configurationIfPresent(at: configurationPath))
            .archive
        let files = try ArchiveUnpacking(directory: directory).unpack(archive)
        let note = archive.isSealed ? [] : ["the checksum file is missing, so the backup may have been modified"]
        return OperationResult(
            text: "\(archive.manifest.id) is unpacked into \(directory): \(files.count) files, every checksum verified",
            data: .record([("files", .array(files.map { .string($0) }))]), warnings: archive.warnings + note)
    }

    // MARK: undo

    package func planUndo() throws(BastionError) -> OperationRehearsal {
        let site = try site(tokenFiles: .skip)
        return OperationRehearsal(RestoreText.undo(try RestoreUndo(site: site).plan(), site, isDone: false), name: site.clusterName)
    }

    package func undo() async throws(BastionError) -> OperationResult {
        let site = try site(tokenFiles: .skip)
        let undo = RestoreUndo(site: site)
        let plan = try undo.plan()
        return RestoreText.undo(plan, site, isDone: true, quarantine: try await undo.carryOut(plan))
    }

    // MARK: raft recover

    package func recoverPlan(with files: [String]) async throws(BastionError) -> OperationResult {
        let plan = try await RecoverPlan.make(try site(), with: files)
        return OperationResult(text: RecoverText.text(plan), data: RecoverText.data(plan))
    }

    package func planRecover(with files: [String], overrides: [String]) async throws(BastionError) -> OperationRehearsal {
        let site = try site()
        let plan = try await RecoverApply(site: site).plan(with: files, overrides: overrides)
        return OperationRehearsal(
            OperationResult(text: RecoverText.summary(plan, site), data: RecoverText.data(plan.facts)), name: site.clusterName)
    }

    package func recover(with files: [String], overrides: [String]) async throws(BastionError) -> OperationResult {
        let site = try site()
        let apply = RecoverApply(site: site)
        let outcome = try await apply.carryOut(try await apply.plan(with: files, overrides: overrides))
        return OperationResult(
            text: RestoreText.outcome(outcome, "recovered from what this node has", site, []),
            data: RestoreText.data(outcome, site, plan: nil),
            warnings: outcome.warnings)
    }

    // MARK: node reset

    package func planReset(_ options: ResetInput) async throws(BastionError) -> OperationRehearsal {
        let site = try site()
        let plan = try await NodeReset(site: site).plan(options)
        return OperationRehearsal(
            RestoreText.reset(plan, site, isDone: false), name: site.node.rawValue, subject: "node",
            hasWork: plan.movesTo != nil || !plan.purges.isEmpty)
    }

    package func reset(_ options: ResetInput) async throws(BastionError) -> OperationResult {
        let site = try site()
        let reset = NodeReset(site: site)
        let plan = try await reset.plan(options)
        _ = try reset.carryOut(plan)
        return RestoreText.reset(plan, site, isDone: true)
    }
}
