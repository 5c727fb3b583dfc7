import ClusterModel
import DataCore
import Glibc
import Host

/// Jobs of a former daemon that still work on the data directory. They end with it as a rule, by the broken pipe.
enum LeftoverPrograms {
    private static let names: Set<String> = ["pg_basebackup", "pg_rewind", "initdb"]
    /// The variable by which programs of the operator, and a server that recovers a backup, are known: it says for which data directory
    /// they work.
    static let mark = "PGBASTION_COPY_FOR"

    static func end(dataDirectory: String) throws(BastionError) {
        let deadline = Deadline.after(.seconds(5))
        let place = Paths.resolved(dataDirectory)
        while true {
            let found = try pids(dataDirectory) + (place == dataDirectory ? [] : pids(place))
            if found.isEmpty { return }
            guard !deadline.isOver else {
                throw BastionError(
                    .busy, "could not terminate an earlier job on \"\(dataDirectory)\"", detail: "pid \(found[0])")
            }
            for pid in found { HostProcess(pid: pid).signal(SIGKILL) }
            usleep(20_000)
        }
    }

    private static func pids(_ dataDirectory: String) throws(BastionError) -> [pid_t] {
        try HostProcess.list().filter { process in
            guard process != .current, process.user == geteuid() else { return false }
            if process.environment.contains("\(mark)=\(dataDirectory)") { return true }
            let words = process.arguments
            return names.contains(Paths.name(of: words.first ?? "")) && words.contains { belongs($0, dataDirectory) }
        }.map(\.pid)
    }

    private static func belongs(_ word: String, _ dataDirectory: String) -> Bool {
        word == dataDirectory || OwnedPath.Purpose.clone.matches(name: word, prefix: dataDirectory + ".")
            || word == dataDirectory + "." + DataPlace.stagingName || word.hasPrefix(dataDirectory + "/" + DataPlace.inner)
    }
}
