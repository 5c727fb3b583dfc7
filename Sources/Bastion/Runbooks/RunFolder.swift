import CLinux
import ClusterModel
import Glibc
import RaftIO
import Runbooks

/// The directory of one run, with its journal: written durably line by line, by one process at a time.
package final class RunFolder {
    package let path: String
    private let descriptor: Int32

    /// Where runs are kept: the service's state directory when this user may write there, else the user's own.
    package static func root(stateDirectory: String, environment: [String: String]) -> String {
        if access(stateDirectory, W_OK) == 0 { return stateDirectory + "/runs" }
        let home = environment["XDG_STATE_HOME"] ?? environment["HOME"].map { $0 + "/.local/state" } ?? "/tmp"
        return home + "/pgbastion/runs"
    }

    /// Runs below `root`, oldest first; ids begin with their time.
    package static func runs(_ root: String) -> [String] {
        TextFiles.entries(root).filter { access("\(root)/\($0)/journal.jsonl", F_OK) == 0 }
    }

    package static func journal(_ root: String, _ run: String) throws(BastionError) -> Journal {
        guard let text = TextFiles.read("\(root)/\(run)/journal.jsonl") else { throw notFound(runID: run, root: root) }
        return try Journal.read(text)
    }

    static func notFound(runID: String, root: String) -> BastionError {
        BastionError(
            .notFound, "there is no run \"\(runID)\" on this machine", detail: "Searched: \(root).", hint: "see `pgbastion runbook history`"
        )
    }

    /// Opens, and makes when it is new. The kernel gives the lock back when the process dies.
    ///
    /// - Throws: `locked` while another process carries out this run.
    package init(root: String, run: String) throws(BastionError) {
        path = "\(root)/\(run)"
        try makeDirectories(path)
        chmod(path, 0o700)
        descriptor = open("\(path)/journal.jsonl", O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard descriptor >= 0 else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be opened", detail: String(cString: strerror(errno)))
        }
        giveAway(root)
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            close(descriptor)
            throw BastionError(
                .locked, "run \"\(run)\" is being executed by another process", hint: "see `pgbastion runbook status \(run)`")
        }
        guard pgb_fsync_path(path) == 0 else {
            throw BastionError(.io, "\"\(path)\" cannot be synced", detail: String(cString: strerror(errno)))
        }
        try dropTornLine()
    }

    /// What root began belongs to the service's user as the directory around it does: that user may have to go on with it.
    private func giveAway(_ root: String) {
        guard geteuid() == 0, let slash = root.lastIndex(of: "/"), let owner = FileOwner(of: String(root[..<slash])) else { return }
        for made in [root, path] { lchown(made, owner.user, owner.group) }
        fchown(descriptor, owner.user, owner.group)
    }

    /// Gives a file that root wrote into the folder to the folder's owner.
    func adopt(file name: String) {
        if geteuid() == 0, let owner = FileOwner(of: path) { lchown("\(path)/\(name)", owner.user, owner.group) }
    }

    deinit {
        // Said, and not left to `close`: a process that is just being started has a copy of the descriptor for a moment.
        flock(descriptor, LOCK_UN)
        close(descriptor)
    }

    /// A crash may have cut the last line off: what is left of it would spoil the next one.
    private func dropTornLine() throws(BastionError) {
        guard let text = TextFiles.read("\(path)/journal.jsonl"), !text.isEmpty, !text.hasSuffix("\n") else { return }
        let whole = text.lastIndex(of: "\n").map { text[...$0].utf8.count } ?? 0
        guard ftruncate(descriptor, off_t(whole)) == 0 else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be repaired", detail: String(cString: strerror(errno)))
        }
    }

    /// Replaces the journal with the cluster's, and keeps the old one beside it. After a crash in between, the cluster's is still newer.
    func replaceJournal(text: String) throws(BastionError) {
        if let old = TextFiles.read("\(path)/journal.jsonl"), !old.isEmpty {
            try TextFiles.write(old, to: "\(path)/journal.superseded.jsonl")
            adopt(file: "journal.superseded.jsonl")
        }
        guard ftruncate(descriptor, 0) == 0 else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be replaced", detail: String(cString: strerror(errno)))
        }
        try write(String(text.dropLast()))
    }

    /// Durable when it returns.
    func write(_ line: String) throws(BastionError) {
        let bytes = Array((line + "\n").utf8)
        guard pgb_write_all(descriptor, bytes, bytes.count) == 0 else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be written", detail: String(cString: strerror(errno)))
        }
        guard fdatasync(descriptor) == 0 else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be synced", detail: String(cString: strerror(errno)))
        }
    }
}
