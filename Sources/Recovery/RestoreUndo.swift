import BackupArchive
import Backups
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import PostgresControl
import RaftIO

/// `restore --undo` and `raft recover --undo`: the directory from before is put back, until the restored one was started.
package struct RestoreUndo: Sendable {
    package struct Plan: Sendable {
        /// nil: there was no directory before.
        package var previous: String?
        package var undone: String
        /// nil: an interrupted exchange is taken back.
        package var marker: RestoredMarker?
        var receipt: RestoreReceipt?

        /// Appended to the name of each file that the restore created.
        var suffix: String { ".undone-" + (undone.split(separator: "-").last ?? "") }
    }

    let site: RecoverySite

    package init(site: RecoverySite) { self.site = site }

    package func plan() throws(BastionError) -> Plan {
        try site.requireStopped()
        let undone = site.swap.sibling("undone", try site.stamp().compact)
        if site.swap.isUnfinished { return Plan(previous: nil, undone: undone, marker: nil) }
        guard let marker = try RestoredMarker.unconsumed(in: site.directory) else {
            guard try RestoredMarker.consumed(in: site.directory) == nil else {
                throw refusal(
                    .preconditionFailed, "already_started", "the restored directory \"\(site.directory)\" was started already",
                    detail: "The new cluster has committed entries since.",
                    hint: "`pgbastion restore ARCHIVE --bootstrap` restores once more; the old directories are kept beside it")
            }
            throw refusal(.notFound, "not_found", "\"\(site.directory)\" was not restored: there is nothing to undo")
        }
        let previous = previous(of: marker)
        var receipt = try RestoreReceipt.read(in: site.directory)
        receipt?.files.removeAll { !mayRename($0) }
        guard previous != nil || (marker.previous == nil && receipt != nil) else {
            throw refusal(
                .notFound, "not_found", "the directory that the restore replaced is missing",
                detail: marker.previous.map { "it was kept as \"\(site.swap.kept($0))\"" } ?? "There was none when it was restored.")
        }
        return Plan(previous: previous, undone: undone, marker: marker, receipt: receipt)
    }

    /// A crash between exchange and rename leaves the old directory under the name of the staged one.
    private func previous(of marker: RestoredMarker) -> String? {
        guard let name = marker.previous else { return nil }
        let candidates = [name] + ["pre-restore-", "pre-recover-"].map { name.replacing($0, with: "restore-") }
        return candidates.map { site.swap.kept($0) }.first { FileOwner(of: $0) != nil && $0 != site.directory }
    }

    /// Deletes nothing.
    ///
    /// - Returns: Where the restored data is now.
    package func carryOut(_ plan: Plan) async throws(BastionError) -> String? {
        let hold = try site.hold()
        defer { withExtendedLifetime(hold) {} }
        var quarantine: String?
        if let directory = plan.receipt?.dataDirectory, let postgresql = site.configuration.postgresql, DataRestore.hasData(directory) {
            quarantine = try await DataRestore.moveAside(
                site.configuration.postgresInput(postgresql, dataDirectory: directory), user: ServiceAccount(site.configuration).name)
        }
        do throws(BastionError) {
            if let previous = plan.previous {
                try site.swap.putBack(previous, keepingAs: plan.undone)
            } else if plan.marker != nil {
                try site.moveAside(to: plan.undone)
            } else {
                try site.swap.takeBack()
            }
        } catch {
            throw asCommandError(error)
        }
        for path in (plan.receipt?.files ?? []).reversed() where !FileEntry(path).rename(to: path + plan.suffix) && errno != ENOENT {
            throw BastionError(.io, "could not rename \"\(path)\"", detail: SystemError.last.text)
        }
        return quarantine
    }

    /// Safety: the service user can write the receipt, so root renames only what a restore can have created.
    private func mayRename(_ path: String) -> Bool {
        let configuration = site.configuration
        let directories = [Paths.enclosingDirectory(of: site.configurationPath) + "/runbooks.d/", PgBackRestFiles().directory + "/"]
        return [Paths.absolute(site.configurationPath), configuration.api.authTokenFile, configuration.raft.secretFile].contains(path)
            || (directories.contains { path.hasPrefix($0) } && !path.contains("/../"))
    }
}
