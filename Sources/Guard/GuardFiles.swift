import CLinux
import ClusterModel
import FailoverCore
import FoundationEssentials
import Glibc
import Host

/// The guard's lock and state file (GU4).
enum GuardFiles {
    /// Makes the guard's directories, readable by the service user only.
    static func prepare(_ arguments: GuardArguments) throws(BastionError) {
        for path in [arguments.stateDirectory, arguments.directory, arguments.runDirectory]
        where !FileEntry(path).makeDirectory(mode: 0o700) && errno != EEXIST {
            throw failure("could not create directory \"\(path)\"")
        }
    }

    /// The lock only one guard of a state directory has; its descriptor is kept until the process ends.
    static func lock(_ arguments: GuardArguments) throws(BastionError) -> FileLock {
        if let lock = FileLock(path: arguments.lockPath) { return lock }
        if errno == EWOULDBLOCK { throw BastionError(.locked, "another guard holds \"\(arguments.lockPath)\"") }
        throw failure("could not lock \"\(arguments.lockPath)\"")
    }

    /// What an earlier guard left; nil without a file. A file that cannot be read is reported and counts as none:
    /// tokens are bound to the guard's incarnation, the file only adds a second reason to refuse.
    static func load(_ path: String) -> SavedGuardState? {
        guard let file = OpenFile(path) else { return nil }
        do {
            return try GuardWire.decode(SavedGuardState.self, from: (file.read(limit: 64 * 1024) ?? [])[...])
        } catch {
            GuardLog.write("guard.state_unreadable path=\(path)")
            return nil
        }
    }

    static func save(_ state: SavedGuardState, to path: String) {
        do {
            try DurableFiles.replace(try GuardWire.encode(state), at: path)
        } catch {
            GuardLog.write("guard.state_not_written path=\(path) errno=\(errno)")
        }
    }

    /// AG14: whether `standby.signal` is there, and after this call durable.
    static func standbySignalIsDurable(_ dataDirectory: String) -> Bool {
        [dataDirectory + "/standby.signal", dataDirectory].allSatisfy { OpenFile($0)?.flush() == true }
    }

    static func failure(_ message: String) -> BastionError {
        BastionError(.io, message, detail: SystemError.last.text)
    }
}
