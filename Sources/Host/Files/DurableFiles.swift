import CLinux
import ClusterModel
import FoundationEssentials
import Glibc

/// Changes of files that survive a power loss once the function has returned. A conforming type only chooses the errors.
package protocol DurableWriting {
    /// The error for `SystemError.last`.
    static func failure(_ what: String, _ path: String) -> BastionError
    static func flushFailure(_ path: String) -> BastionError
}

/// Every failure is `.io`.
package enum DurableFiles: DurableWriting {
    package static func failure(_ what: String, _ path: String) -> BastionError { SystemError.last.failure(what, path: path) }
    package static func flushFailure(_ path: String) -> BastionError { failure("could not flush", path) }
}

extension DurableWriting {
    /// Writes a file completely or not at all.
    ///
    /// - Safety: A symbolic link at `path` is replaced and not followed, so root can use this in the service user's directories.
    package static func replace(_ bytes: [UInt8], at path: String, mode: mode_t = 0o600) throws(BastionError) {
        guard pgb_write_durably(path, bytes, bytes.count, mode) == 0 else { throw failure("could not write", path) }
    }

    package static func replace(_ text: String, at path: String, mode: mode_t = 0o600) throws(BastionError) {
        try replace(Array(text.utf8), at: path, mode: mode)
    }

    /// Like `replace`, for an operator's file: a link to it stays, and in a directory such as /etc it is written in place.
    ///
    /// - Parameter lasting: false does not wait for the disk: readers see the file, and after a power loss it must be written again.
    package static func write(_ bytes: [UInt8], to link: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        let path = Paths.resolved(link)
        let result = lasting ? pgb_write_durably(path, bytes, bytes.count, mode) : pgb_write_at_once(path, bytes, bytes.count, mode)
        guard result != 0 else { return }
        let error = failure("could not write", path)
        guard errno == EACCES || errno == EPERM, let file = OpenFile(path, flags: O_WRONLY) else { throw error }
        // The new text first, then the end of the old one is cut off: a full disk leaves something to read.
        guard file.write(bytes), file.truncate(to: bytes.count) else { throw failure("could not write", path) }
        guard file.flushAndClose() else { throw flushFailure(path) }
    }

    package static func write(_ text: String, to link: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        try write(Array(text.utf8), to: link, mode: mode, lasting: lasting)
    }

    /// Like `write`, but leaves a file alone that has these contents already.
    package static func update(_ bytes: [UInt8], at path: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        if try Files.readBytes(path) != bytes { try write(bytes, to: path, mode: mode, lasting: lasting) }
    }

    package static func update(_ text: String, at path: String, mode: mode_t = 0o600, lasting: Bool = true) throws(BastionError) {
        if try Files.read(path) != text { try write(text, to: path, mode: mode, lasting: lasting) }
    }

    /// A new file, which is deleted if `fill` or the flush fails. Its directory is not flushed.
    package static func create(_ path: String, fill: (OpenFile) throws(BastionError) -> Void) throws(BastionError) {
        guard let file = OpenFile(creating: path) else { throw failure("could not create", path) }
        do throws(BastionError) {
            try fill(file)
            guard file.flushAndClose() else { throw failure("could not flush", path) }
        } catch {
            FileEntry(path).delete()
            throw error
        }
    }

    package static func append(_ bytes: UnsafeRawBufferPointer, to file: OpenFile, path: String) throws(BastionError) {
        guard file.write(bytes) else { throw failure("could not write", path) }
    }

    /// A missing file is no error.
    ///
    /// - Parameter flushes: false leaves it to the caller to flush the directory.
    package static func remove(_ path: String, flushes: Bool = true) throws(BastionError) {
        guard FileEntry(path).delete() else {
            if errno == ENOENT { return }
            throw failure("could not remove", path)
        }
        if flushes { try flushDirectory(Paths.parent(of: path)) }
    }

    /// - Parameter flushes: false leaves it to the caller to flush the directory.
    package static func move(_ source: String, to target: String, flushes: Bool = true) throws(BastionError) {
        guard FileEntry(source).rename(to: target) else { throw failure("could not rename \"\(source)\" to", target) }
        if flushes { try flushDirectory(Paths.parent(of: target)) }
    }

    /// Does not flush the directory.
    ///
    /// - Returns: false if there is something at `target`.
    package static func moveWithoutReplacing(_ source: String, to target: String) throws(BastionError) -> Bool {
        if FileEntry(source).renameWithoutReplacing(to: target) { return true }
        guard errno == EEXIST else { throw failure("could not rename", source) }
        return false
    }

    /// Moves what a directory holds into another one on the same disk.
    package static func moveContents(
        of directory: String, to target: String, where isMoved: (String) -> Bool = { _ in true }
    ) throws(BastionError) {
        for name in try Files.list(directory) ?? [] where isMoved(name) {
            guard FileEntry(directory + "/" + name).rename(to: target + "/" + name) else {
                throw failure("could not move \"\(directory)/\(name)\" to", target)
            }
        }
        try flushDirectory(target)
        try flushDirectory(directory)
    }

    /// Makes a symbolic link, or redirects the one that is there.
    package static func link(_ path: String, to target: String) throws(BastionError) {
        let temporary = path + ".new"
        FileEntry(temporary).delete()
        guard FileEntry(temporary).makeSymbolicLink(to: target) else { throw failure("could not make link", temporary) }
        try move(temporary, to: path)
    }

    /// A symbolic link is copied as a link.
    package static func copy(_ source: String, to target: String) throws(BastionError) {
        guard FileEntry(target).delete() || errno == ENOENT else { throw failure("could not replace", target) }
        do { try FileManager.default.copyItem(atPath: source, toPath: target) } catch {
            throw BastionError(.io, "could not copy \"\(source)\"", detail: "\(error)")
        }
        guard FileEntry(target).linkText == nil else { return }
        // A key of root may be read by its group; PostgreSQL refuses one of its own user that others may read.
        if let status = FileStatus(of: source), status.owner.user != geteuid() { FileEntry(target).setMode(status.permissions & 0o700) }
        guard pgb_fsync_path(target) == 0 else { throw flushFailure(target) }
    }

    /// An existing directory is left as it is.
    ///
    /// - Parameter parentMode: Of missing parents; nil makes a missing parent an error.
    package static func makeDirectory(_ path: String, mode: mode_t = 0o700, parentMode: mode_t? = 0o755) throws(BastionError) {
        if FileEntry(path).makeDirectory(mode: mode) { return try flushDirectory(Paths.enclosingDirectory(of: path)) }
        if errno == EEXIST { return }
        guard errno == ENOENT, let parentMode else { throw failure("could not create directory", path) }
        try makeDirectory(Paths.enclosingDirectory(of: path), mode: parentMode, parentMode: parentMode)
        try makeDirectory(path, mode: mode, parentMode: nil)
    }

    package static func flushDirectory(_ path: String) throws(BastionError) {
        guard pgb_fsync_path(path) == 0 else { throw flushFailure(path) }
    }

    /// Everything that was written to the disk of `path`, by whomever.
    package static func flushAll(on path: String) throws(BastionError) {
        guard pgb_sync_disk(path) == 0 else { throw failure("could not flush the disk of", path) }
    }
}

extension DurableFiles {
    /// Makes a directory and its parents without waiting for the disk, for directories that are made again after a power loss.
    package static func makeDirectories(_ path: String, mode: mode_t = 0o755) throws(BastionError) {
        var partial = ""
        for part in Paths.components(of: Paths.absolute(path)) {
            partial += "/" + part
            guard FileEntry(partial).makeDirectory(mode: mode) || errno == EEXIST else {
                throw failure("could not create the directory", partial)
            }
        }
    }

    /// For output that a user asked for, which may go to a device or a pipe.
    package static func writeInPlace(_ bytes: [UInt8], to path: String, mode: mode_t = 0o666) throws(BastionError) {
        guard OpenFile(path, flags: O_WRONLY | O_CREAT | O_TRUNC, mode: mode)?.write(bytes) == true else {
            throw failure("could not write", path)
        }
    }

    /// Private, and short enough for a Unix socket.
    package static func makeTemporaryDirectory(named name: String) throws(BastionError) -> String {
        let parent: String = TemporaryPlace.choose(among: TemporaryPlace.shared)
        guard let path = FileEntry.makeTemporaryDirectory(prefix: "\(parent)/pgbastion-\(name)-") else {
            throw failure("could not create a directory in", parent)
        }
        return path
    }
}
