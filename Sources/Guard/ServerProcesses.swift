import CLinux
import FailoverCore
import Glibc
import Host

/// The postmaster of one data directory and every process that belongs to it, as the guard's kill path sees them.
///
/// No call touches the data directory except `canonical`, which is called before a server runs (D6).
struct ServerProcesses {
    /// Limit: so many passes in a row may look only at the witness, which may be a process that cannot be killed.
    private static let maximumShortPasses: Int = 10

    private(set) var dataDirectory: String
    private(set) var postmaster: Int32 = 0
    private(set) var pidfd: Int32 = -1
    private var programName = "postgres"
    /// It was taken over: it is no child of this process, so its end shows only in its pidfd.
    private(set) var isAdopted = false
    private let inProcess: Bool
    /// A dying process. While it is left, a scan of all processes would confirm nothing, and only take a processor from the dying.
    private var witness: Int32 = 0
    private var shortPasses: Int = 0

    init(dataDirectory: String, inProcess: Bool) {
        self.dataDirectory = ServerProcesses.canonical(dataDirectory)
        self.inProcess = inProcess
    }

    /// The path without symbolic links, as `/proc/<pid>/cwd` shows it; unchanged if it does not exist.
    static func canonical(_ path: String) -> String { Paths.canonical(path) ?? path }

    /// Starts the postmaster; false when the process could not even be forked.
    mutating func spawn(_ spec: PostmasterSpec) -> Bool {
        setServer(dataDirectory: spec.dataDirectory, program: spec.program)
        // Other processes know this directory by name only; the child starts there, so it is found from its first instant.
        let request = SpawnRequest(
            program: spec.program, arguments: spec.arguments, environment: spec.environment,
            directory: spec.dataDirectory, logFile: spec.logFile, parentDeathSignal: inProcess ? 0 : SIGQUIT)
        let pid = request.spawn()
        guard pid > 0 else { return false }
        postmaster = pid
        pidfd = pgb_pidfd_open(pid)
        isAdopted = false
        return true
    }

    mutating func setServer(dataDirectory path: String, program: String) {
        dataDirectory = Self.canonical(path)
        programName = program.split(separator: "/").last.map { String($0) } ?? "postgres"
    }

    /// Watches a running process as the postmaster; false when it is gone, or the kernel has no pidfd to watch it by.
    mutating func takeCustody(of pid: Int32) -> Bool {
        let descriptor = pgb_pidfd_open(pid)
        guard descriptor >= 0 else { return false }
        postmaster = pid
        pidfd = descriptor
        isAdopted = true
        return true
    }

    /// The adopted postmaster has ended: its pidfd is readable.
    var hasAdoptedEnded: Bool {
        guard isAdopted, pidfd >= 0 else { return false }
        var descriptor = pollfd(fd: pidfd, events: Int16(POLLIN), revents: 0)
        return poll(&descriptor, 1, 0) == 1
    }

    /// The server that runs in the data directory without having been started or adopted here.
    func stranger() -> StrangerServer? { PostmasterIdentity.stranger(in: dataDirectory) }

    /// Forgets an ended postmaster.
    mutating func forget() {
        if pidfd >= 0 { close(pidfd) }
        pidfd = -1
        postmaster = 0
        isAdopted = false
    }

    func signal(_ number: Int32) {
        guard postmaster > 0 else { return }
        if pidfd >= 0 { _ = pgb_pidfd_signal(pidfd, number) } else { HostProcess(pid: postmaster).signal(number) }
    }

    /// The process that writes the `promote` file and then signals, so that a stalled disk never holds the guard;
    /// 0 when there is no server or no process.
    func promote() -> Int32 {
        guard pidfd >= 0 else { return 0 }
        return max(pgb_create_file_then_signal(dataDirectory + "/promote", pidfd, SIGUSR1), 0)
    }

    /// One pass over all processes (LE11): how many belong to the server. `signal` 0 only counts.
    func sweep(signal: Int32) -> Int {
        var none: Int32 = 0
        return sweep(signal: signal, witness: &none)
    }

    /// A pass with SIGKILL. Only a scan of all processes returns 0.
    mutating func killAll() -> Int {
        var next: Int32 = shortPasses < Self.maximumShortPasses ? witness : 0
        let before: Int32 = next
        let count: Int = sweep(signal: SIGKILL, witness: &next)
        (witness, shortPasses) = (next, next != 0 && next == before ? shortPasses + 1 : 0)
        return count
    }

    private func sweep(signal: Int32, witness: inout Int32) -> Int {
        ServerProcesses.sweep(
            dataDirectory: dataDirectory, programName: programName, postmaster: postmaster, reaper: inProcess ? 0 : getpid(),
            signal: signal, witness: &witness)
    }

    static func sweep(dataDirectory: String, programName: String = "postgres", postmaster: Int32 = 0, signal: Int32) -> Int {
        var none: Int32 = 0
        return sweep(
            dataDirectory: dataDirectory, programName: programName, postmaster: postmaster, reaper: 0, signal: signal, witness: &none)
    }

    private static func sweep(
        dataDirectory: String, programName: String, postmaster: Int32, reaper: Int32, signal: Int32, witness: inout Int32
    ) -> Int {
        dataDirectory.withCString { directory in
            programName.withCString { program in
                var request = pgb_sweep_request(
                    data_directory: directory, program: program, postmaster: postmaster, reaper: reaper, signal: signal, witness: witness)
                let count = pgb_sweep(&request)
                witness = request.witness
                // Unknown is not none: without /proc nothing is ever confirmed.
                return count < 0 ? 1 : Int(count)
            }
        }
    }
}
