import CLinux
import ClusterModel
import FailoverCore
import Glibc
import Host

/// Who a postmaster is, by its pid file and `/proc`. A pid file alone proves nothing (D61).
///
/// - Source: PostgreSQL manual, "Database File Layout", `postmaster.pid`: process id, data directory, start time, port.
enum PostmasterIdentity {
    /// How far the start time in the pid file may be from the one the kernel knows.
    static let tolerance: Int64 = 3

    struct PidFile {
        var pid: Int32
        var startedAt: Int64
        var port: Int
        /// The daemon's server for archive recovery, which no client can reach.
        var isRecoveryServer: Bool

        init?(dataDirectory: String) {
            guard let file = PostmasterPIDFile(dataDirectory: dataDirectory), !file.isStandalone, let started = file.startTime,
                let port = file.port
            else { return nil }
            (pid, startedAt, self.port) = (file.pid, started, port)
            isRecoveryServer = port == PendingRecovery.serverPort && !file.listensOnTCP
        }
    }

    /// What does not fit; nil when the process is the postmaster that is asked for.
    static func mismatch(with request: AdoptionRequest) -> String? {
        let pid = request.pid
        guard let file = PidFile(dataDirectory: request.dataDirectory) else {
            return "\"\(request.dataDirectory)/postmaster.pid\" cannot be read"
        }
        guard file.pid == pid else { return "the pid file names process \(file.pid), not \(pid)" }
        guard let started = HostProcess(pid: pid).startTime else { return "process \(pid) does not exist" }
        guard (started - file.startedAt).magnitude <= tolerance.magnitude else {
            return "process \(pid) started \((started - file.startedAt).magnitude) s away from the time in the pid file"
        }
        let program = ServerProcesses.canonical(request.program)
        let runs = HostProcess(pid: pid).program
        guard runs == program else { return "process \(pid) runs \"\(runs ?? "nothing readable")\", not \"\(program)\"" }
        let directory = ServerProcesses.canonical(request.dataDirectory)
        let works = HostProcess(pid: pid).workingDirectory
        guard works == directory else {
            return "process \(pid) works in \"\(works ?? "nothing readable")\", not in \"\(directory)\""
        }
        guard file.port == request.port else {
            return "process \(pid) uses port \(file.port), the configuration says \(request.port)"
        }
        return nil
    }

    /// The living postmaster of a data directory, and what its files say of it.
    static func stranger(in dataDirectory: String) -> StrangerServer? {
        guard let file = PidFile(dataDirectory: dataDirectory), HostProcess(pid: file.pid).workingDirectory == dataDirectory,
            let started = HostProcess(pid: file.pid).startTime
        else { return nil }
        let control = ControlFileHeader(dataDirectory: dataDirectory)
        let hasSignal = Files.isReachable(dataDirectory + "/standby.signal")
        let age = WallTime.now.seconds - started
        return StrangerServer(
            pid: file.pid, mayBeWritable: !file.isRecoveryServer && mayBeWritable(control, hasStandbySignal: hasSignal, age: age),
            hasStandbySignal: hasSignal, systemIdentifier: control?.systemIdentifier)
    }

    /// With `standby.signal` a server becomes a standby whatever state an earlier crash left in `pg_control`; that
    /// state is of the running server only some seconds later.
    static func mayBeWritable(_ control: ControlFileHeader?, hasStandbySignal: Bool, age: Int64) -> Bool {
        guard let control else { return !hasStandbySignal }
        if control.state == ControlFileHeader.inArchiveRecovery { return false }
        return hasStandbySignal ? control.state == ControlFileHeader.inProduction && age >= 10 : true
    }
}
