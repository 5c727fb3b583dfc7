import CLinux
import ClusterModel
import Glibc
import Host
import RaftIO
import Runbooks

/// The directory of one run, with its journal: written durably line by line, by one process at a time.
package final class RunFolder {
    package let path: String
    private let lock: FileLock
    private var journal: OpenFile { lock.file }

    /// Where runs are kept: the service's state directory when this user may write there, else the user's own.
    package static func root(stateDirectory: String, environment: [String: String]) -> String {
        if Files.isWritable(stateDirectory) { return stateDirectory + "/runs" }
        let home = environment["XDG_STATE_HOME"] ?? environment["HOME"].map { $0 + "/.local/state" } ?? "/tmp"
        return home + "/pgbastion/runs"
    }

    /// Runs below `root`, oldest first; ids begin with their time.
    package static func runs(_ root: String) -> [String] {
        Files.names(in: root).filter { Files.isReachable("\(root)/\($0)/journal.jsonl") }
    }

    package static func journal(_ root: String, _ run: String) throws(BastionError) -> Journal {
        guard let text = Files.text(of: "\(root)/\(run)/journal.jsonl") else { throw notFound(runID: run, root: root) }
        return try Journal.read(text)
    }

    package static func notFound(runID: String, root: String) -> BastionError {
        BastionError(
            .notFound, "there is no run \"\(runID)\" on this machine", detail: "Searched: \(root).", hint: "see `pgbastion runbook history`"
        )
    }

    /// Opens, and makes when it is new. The kernel gives the lock back when the process dies.
    ///
    /// - Throws: `locked` while another process carries out this run.
    package init(root: String, run: String) throws(BastionError) {
        path = "\(root)/\(run)"
        try DurableFiles.makeDirectories(path)
        FileEntry(path).setMode(0o700)
        guard let file = OpenFile("\(path)/journal.jsonl", flags: O_RDWR | O_CREAT | O_APPEND | O_NOFOLLOW) else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be opened", detail: SystemError.last.text)
        }
        guard let lock = FileLock(on: file) else {
            throw BastionError(
                .locked, "run \"\(run)\" is being executed by another process", hint: "see `pgbastion runbook status \(run)`")
        }
        self.lock = lock
        giveAway(root)
        guard OpenFile(path)?.flush() == true else {
            throw BastionError(.io, "\"\(path)\" cannot be synced", detail: SystemError.last.text)
        }
        try dropTornLine()
    }

    /// What root began belongs to the service's user as the directory around it does: that user may have to go on with it.
    private func giveAway(_ root: String) {
        guard geteuid() == 0, let slash = root.lastIndex(of: "/"), let owner = FileOwner(of: String(root[..<slash])) else { return }
        for made in [root, path] { FileEntry(made).setOwner(owner, followingLink: false) }
        journal.setOwner(owner)
    }

    /// Gives a file that root wrote into the folder to the folder's owner.
    func adopt(file name: String) {
        if geteuid() == 0, let owner = FileOwner(of: path) { FileEntry("\(path)/\(name)").setOwner(owner, followingLink: false) }
    }

    /// A crash may have cut the last line off: what is left of it would spoil the next one.
    private func dropTornLine() throws(BastionError) {
        guard let text = Files.text(of: "\(path)/journal.jsonl"), !text.isEmpty, !text.hasSuffix("\n") else { return }
        let whole = text.lastIndex(of: "\n").map { text[...$0].utf8.count } ?? 0
        guard journal.truncate(to: whole) else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be repaired", detail: SystemError.last.text)
        }
    }

    /// Replaces the journal with the cluster's, and keeps the old one beside it. After a crash in between, the cluster's is still newer.
    func replaceJournal(text: String) throws(BastionError) {
        if let old = Files.text(of: "\(path)/journal.jsonl"), !old.isEmpty {
            try DurableFiles.replace(old, at: "\(path)/journal.superseded.jsonl")
            adopt(file: "journal.superseded.jsonl")
        }
        guard journal.truncate(to: 0) else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be replaced", detail: SystemError.last.text)
        }
        try write(String(text.dropLast()))
    }

    /// Durable when it returns.
    package func write(_ line: String) throws(BastionError) {
        let bytes = Array((line + "\n").utf8)
        guard journal.write(bytes) else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be written", detail: SystemError.last.text)
        }
        guard journal.flush() else {
            throw BastionError(.io, "the journal in \"\(path)\" cannot be synced", detail: SystemError.last.text)
        }
    }
}
