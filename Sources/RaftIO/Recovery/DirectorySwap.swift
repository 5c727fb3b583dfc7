import CLinux
import ClusterModel
import FoundationEssentials
import Glibc
import Host

/// Puts another directory in the place of the Raft directory, and keeps the old one.
///
/// Usually one rename exchanges both, so that a crash leaves the complete old or the complete new one. A mount point cannot be
/// renamed: there the contents change places one by one, under the mark `IN_PROGRESS`, with which no daemon starts.
package struct DirectorySwap: Sendable {
    /// The points at which a crash is tested.
    package enum Step: String, Sendable, CaseIterable, Codable {
        case exchanged, renamed, marked, movedAside, movedIn, unmarked, done
    }

    package static let markName = "IN_PROGRESS"

    /// The Raft directory; links are resolved.
    package let path: String
    package let isMountPoint: Bool
    private let passed: @Sendable (Step) -> Void

    package init(_ directory: String, passed: @escaping @Sendable (Step) -> Void = { _ in }) {
        path = DirectorySwap.real(directory)
        isMountPoint = MountPoints.isPoint(path)
        self.passed = passed
    }

    /// Treats the directory as a mount point whatever it is: for tests.
    init(mountPoint directory: String, passed: @escaping @Sendable (Step) -> Void) {
        path = DirectorySwap.real(directory)
        isMountPoint = true
        self.passed = passed
    }

    // MARK: Names

    /// Where a directory of this kind and time belongs: beside the Raft directory, or inside of a mount point.
    package func sibling(_ kind: String, _ stamp: String) -> String {
        isMountPoint ? "\(path)/.\(kind)-\(stamp)" : "\(path).\(kind)-\(stamp)"
    }

    /// The directories of this kind that are there, oldest first: full paths.
    package func siblings(_ kind: String) throws(BastionError) -> [String] {
        let folder = isMountPoint ? path : Paths.enclosingDirectory(of: path)
        let prefix = isMountPoint ? ".\(kind)-" : "\(DirectorySwap.last(path)).\(kind)-"
        return try StoreFiles.names(in: folder).filter { $0.hasPrefix(prefix) }.map { "\(folder)/\($0)" }
    }

    /// The path of something kept under this name beside the Raft directory.
    package func kept(_ name: String) -> String { (isMountPoint ? path : Paths.enclosingDirectory(of: path)) + "/" + name }
    package static func last(_ path: String) -> String { path.split(separator: "/").last.map(String.init) ?? path }

    /// What the directory holds itself: no folders kept by earlier swaps, nothing of the file system.
    package func content() throws(BastionError) -> [String] {
        try StoreFiles.names(in: path).filter { !$0.hasPrefix(".") && $0 != "lost+found" && $0 != DirectorySwap.markName }
    }

    package var exists: Bool { Files.isReachable(path) }

    // MARK: Exchange

    /// Puts `staged` in the place of the Raft directory, which is kept as `aside`.
    ///
    /// - Returns: false when there was nothing to keep.
    package func replace(by staged: String, keepingAs aside: String) throws(BastionError) -> Bool {
        if isMountPoint {
            try exchangeContents(staged, aside)
            return true
        }
        let parent = Paths.enclosingDirectory(of: path)
        guard exists else {
            try StoreFiles.move(staged, to: path, flushes: false)
            try StoreFiles.flushDirectory(parent)
            passed(.done)
            return false
        }
        guard FileEntry(staged).exchange(with: path) else { throw StoreFiles.failure("could not exchange", path) }
        passed(.exchanged)
        do throws(BastionError) { try StoreFiles.move(staged, to: aside, flushes: false) } catch {
            // A failure changes nothing: the old directory goes back to its place.
            guard FileEntry(staged).exchange(with: path) else { throw halfway(error, staged) }
            throw error
        }
        passed(.renamed)
        try StoreFiles.flushDirectory(parent)
        passed(.done)
        return true
    }

    /// The new directory is in its place and cannot be taken back; both are whole.
    private func halfway(_ error: BastionError, _ kept: String) -> BastionError {
        BastionError(
            .io, "\"\(path)\" is the new directory, but the previous one could not be renamed", detail: error.description,
            hint: "it is kept as \"\(kept)\"; repair the disk, then start, or revert with --undo", checks: error.checks)
    }

    private func exchangeContents(_ staged: String, _ aside: String) throws(BastionError) {
        let mark = Mark(staged: DirectorySwap.last(staged), aside: DirectorySwap.last(aside), names: try content())
        do throws(BastionError) {
            try StoreFiles.createDirectory(aside)
            if let owner = FileOwner(of: path), geteuid() == 0 { FileEntry(aside).setOwner(owner) }
            try writeMark(mark)
        } catch {
            if !isUnfinished { FileEntry(aside).deleteEmptyDirectory() }
            throw error
        }
        passed(.marked)
        for name in mark.names {
            try StoreFiles.move("\(path)/\(name)", to: "\(aside)/\(name)", flushes: false)
            passed(.movedAside)
        }
        for name in try StoreFiles.names(in: staged) {
            try StoreFiles.move("\(staged)/\(name)", to: "\(path)/\(name)", flushes: false)
            passed(.movedIn)
        }
        try StoreFiles.flushDirectory(aside)
        try StoreFiles.flushDirectory(staged)
        FileEntry(staged).deleteEmptyDirectory()
        try removeMark()
        passed(.done)
    }

    // MARK: Back

    /// Puts back what is kept at `previous`; the present content is kept as `undone`.
    package func putBack(_ previous: String, keepingAs undone: String) throws(BastionError) {
        _ = try replace(by: previous, keepingAs: undone)
    }

    /// Whether a crash interrupted an exchange of contents.
    package var isUnfinished: Bool { Files.isReachable("\(path)/\(DirectorySwap.markName)") }

    /// Takes an interrupted exchange of contents back: everything is where it was before.
    package func takeBack() throws(BastionError) {
        guard let mark = try readMark() else { return }
        let (staged, aside) = ("\(path)/\(mark.staged)", "\(path)/\(mark.aside)")
        try StoreFiles.createDirectory(staged)
        for name in try content() where Files.isReachable("\(aside)/\(name)") || !mark.names.contains(name) {
            try StoreFiles.move("\(path)/\(name)", to: "\(staged)/\(name)", flushes: false)
            passed(.movedAside)
        }
        for name in try StoreFiles.names(in: aside) {
            try StoreFiles.move("\(aside)/\(name)", to: "\(path)/\(name)", flushes: false)
            passed(.movedIn)
        }
        try StoreFiles.flushDirectory(staged)
        FileEntry(aside).deleteEmptyDirectory()
        try removeMark()
    }

    /// No daemon starts between two directories.
    package static func refuseUnfinished(_ directory: String) throws(BastionError) {
        let swap = DirectorySwap(directory)
        guard swap.isUnfinished else { return }
        throw BastionError(
            .preconditionFailed, "a restore of \"\(directory)\" was interrupted",
            detail: "the file \"\(swap.path)/\(markName)\" is there; the directory holds parts of two states",
            hint: "run `pgbastion restore --undo`, then restore again or start",
            checks: [FailedCheck(id: "restore_unfinished", path: "\(swap.path)/\(markName)")])
    }

    // MARK: Mark

    private struct Mark: Codable {
        var staged: String
        var aside: String
        /// What was in the directory before.
        var names: [String]
    }

    private func writeMark(_ mark: Mark) throws(BastionError) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        let bytes: [UInt8]
        do { bytes = try Array(encoder.encode(mark)) } catch {
            throw BastionError(.internal, "could not encode a marker", detail: "\(error)")
        }
        try StoreFiles.replace(bytes, at: "\(path)/\(DirectorySwap.markName)")
    }

    private func readMark() throws(BastionError) -> Mark? {
        guard let bytes = try StoreFiles.read("\(path)/\(DirectorySwap.markName)", limit: 65_536) else { return nil }
        do { return try JSONDecoder().decode(Mark.self, from: Data(bytes)) } catch {
            throw BastionError(.corrupt, "\"\(path)/\(DirectorySwap.markName)\" cannot be read", detail: "\(error)")
        }
    }

    /// Everything that was moved is durable before the mark goes.
    private func removeMark() throws(BastionError) {
        try StoreFiles.flushDirectory(path)
        guard FileEntry("\(path)/\(DirectorySwap.markName)").delete() else {
            throw StoreFiles.failure("could not remove", "\(path)/\(DirectorySwap.markName)")
        }
        passed(.unmarked)
        try StoreFiles.flushDirectory(path)
    }

    /// Without trailing slashes and links; a missing directory by its parent.
    private static func real(_ directory: String) -> String {
        if let found = Paths.canonical(directory) { return found }
        let parent = Paths.canonical(Paths.enclosingDirectory(of: directory)) ?? Paths.enclosingDirectory(of: directory)
        return (parent == "/" ? "" : parent) + "/" + last(directory)
    }
}
