import ClusterModel
import FoundationEssentials
import Glibc
import Guard
import Host
import LocalNode

/// Processes of a sandbox, looked up in /proc.
enum SandboxProcesses {
    static func isOurs(_ pid: Int32, _ program: String) -> Bool {
        HostProcess(pid: pid).isRunning && HostProcess(pid: pid).arguments.dropFirst().first == "serve"
    }

    /// Waits until a process that was started a moment ago is a daemon: before that it is a copy of its parent, which nobody who stops the
    /// sandbox would find.
    static func awaitProgram(_ pid: Int32) {
        // Limit: 10 s, on a disk that has to read the program first.
        for _ in 0..<10_000 {
            if !HostProcess(pid: pid).isRunning || HostProcess(pid: pid).arguments.dropFirst().first == "serve" { return }
            pause(milliseconds: 1)
        }
    }

    /// Where the daemons that run have their configuration, if that is as in a sandbox: `DIRECTORY/node1/pgbastion.yaml`.
    static func directories() -> [String] {
        HostProcess.all.compactMap { process in
            let words = process.arguments.dropFirst()
            guard words.count == 3, words.starts(with: ["serve", "--config"]), let file = words.last else { return nil }
            let parts = file.split(separator: "/")
            guard file.hasPrefix("/"), parts.count > 2, parts.last == "pgbastion.yaml", parts[parts.count - 2].hasPrefix("node") else {
                return nil
            }
            return "/" + parts.dropLast(2).joined(separator: "/")
        }
    }

    /// Every PostgreSQL process that works in this data directory.
    static func servers(_ dataDirectory: String) -> [Int32] {
        HostProcess.all.filter { $0.workingDirectory == dataDirectory && $0.arguments.first?.contains("postgres") == true }.map(\.pid)
    }

    /// PostgreSQL's programs that were given this data directory or one beside it: `initdb` and `pg_basebackup` outlive the daemon.
    static func builders(_ dataDirectory: String) -> [Int32] {
        HostProcess.all.filter { process in
            let words = process.arguments
            return words.first?.contains("postgres") == true && words.dropFirst().contains { $0.hasPrefix(dataDirectory) }
        }.map(\.pid)
    }

    static func environment() -> [String] {
        ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "SWIFT_BACKTRACE=enable=no"]
            + (InvariantLog.current.map { ["\(InvariantLog.variable)=\($0.path)"] } ?? [])
    }
}

/// Finds a block of free loopback ports.
enum SandboxPorts {
    /// Blocks of a hundred from here on, below 32,768: from there the kernel takes ports for outgoing connections, one of which
    /// could have the port of a daemon that is down for a while.
    private static let first = 10_000
    private static let blocks = 227

    static func free(nodes: Int) throws(BastionError) -> Int {
        let start = Int(getpid()) % blocks
        for step in 0..<blocks {
            let base = first + (start + step) % blocks * 100
            if (0..<nodes * 10).allSatisfy({ isFree(base + $0) }) { return base }
        }
        throw BastionError(.io, "no block of free ports was found on loopback")
    }

    private static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var reuse: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = UInt16(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
    }
}
