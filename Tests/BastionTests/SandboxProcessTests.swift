import Glibc
import Guard
import Host
import Testing

@testable import LocalSandbox

@Suite struct SandboxProcessTests {
    /// Who stops the sandbox at that moment must find it: a new process is a copy of its parent until its program is loaded.
    @Test func `a daemon is known from the moment it is started`() throws {
        let directory = "/tmp/pgbastion-test-\(getpid())-serve"
        try #require(mkdir(directory, 0o700) == 0)
        defer { Files.removeTree(directory) }
        try DurableFiles.replace("read forever < forever\n", at: directory + "/serve")
        try #require(mkfifo(directory + "/forever", 0o600) == 0)
        for _ in 0..<20 {
            let request = SpawnRequest(
                program: "/bin/sh", arguments: ["serve"], environment: SandboxProcesses.environment(), directory: directory, logFile: nil)
            let pid = request.detach()
            try #require(pid > 0)
            SandboxProcesses.awaitProgram(pid)
            let isKnown = SandboxProcesses.isOurs(pid, "")
            kill(pid, SIGKILL)
            #expect(isKnown)
        }
    }
}
