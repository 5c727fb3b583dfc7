import ClusterModel
import DataCore
import Glibc

/// Jobs of a former daemon that still work on the data directory. They end with it as a rule, by the broken pipe.
enum LeftoverPrograms {
    private static let names: Set<String> = ["pg_basebackup", "pg_rewind", "initdb"]
    /// The variable by which programs of the operator, and a server that recovers a backup, are known: it says for which data directory
    /// they work.
    static let mark = "PGBASTION_COPY_FOR"

    static func end(dataDirectory: String) throws(BastionError) {
        let deadline = Deadline.after(.seconds(5))
        let place = DurableFiles.resolved(dataDirectory)
        while true {
            let found = try pids(dataDirectory) + (place == dataDirectory ? [] : pids(place))
            if found.isEmpty { return }
            guard !deadline.isOver else {
                throw BastionError(
                    .busy, "could not terminate an earlier job on \"\(dataDirectory)\"", detail: "pid \(found[0])")
            }
            for pid in found { kill(pid, SIGKILL) }
            usleep(20_000)
        }
    }

    private static func pids(_ dataDirectory: String) throws(BastionError) -> [pid_t] {
        let own = geteuid()
        return (try DurableFiles.list("/proc") ?? []).compactMap { name in
            guard let pid = pid_t(name), pid != getpid() else { return nil }
            var status = stat()
            guard stat("/proc/\(pid)", &status) == 0, status.st_uid == own else { return nil }
            if texts("/proc/\(pid)/environ").contains("\(mark)=\(dataDirectory)") { return pid }
            let words = texts("/proc/\(pid)/cmdline")
            guard let program = words.first, names.contains(DurableFiles.name(of: program)) else { return nil }
            return words.contains { belongs($0, dataDirectory) } ? pid : nil
        }
    }

    private static func belongs(_ word: String, _ dataDirectory: String) -> Bool {
        word == dataDirectory || OwnedPath.Purpose.clone.matches(name: word, prefix: dataDirectory + ".")
            || word == dataDirectory + "." + DataPlace.stagingName || word.hasPrefix(dataDirectory + "/" + DataPlace.inner)
    }

    /// Texts that end with a zero; none of a process that is gone.
    private static func texts(_ path: String) -> [String] {
        do {
            return (try DurableFiles.read(path) ?? "").split(separator: "\0").map(String.init)
        } catch {
            return []
        }
    }
}
