import ClusterModel
import FoundationEssentials
import Glibc
import PostgresTestKit
import Testing
import Waiting

@testable import Host
@testable import PostgresControl

/// Data directories that are laid out in another way than `initdb` leaves them.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct PlacesTests {
    @Test func `mount points are read with their blanks`() {
        let text = "36 35 98:0 / /srv/my\\040data rw,noatime master:1 - ext4 /dev/root rw\n1 2 0:1 / / rw - tmpfs tmpfs rw\n"
        #expect(MountPoints.read(text) == ["/srv/my data", "/"])
        #expect(DataPlace.label(of: "/a/data.quarantine-20260102T030405Z-2") == "quarantine-20260102T030405Z-2")
        #expect(DataPlace.label(of: "/a/data/pgsql_tmp.pgbastion-quarantine-1") == "quarantine-1")
    }

    @Test func `what belongs to a disk does not make a data directory`() throws {
        let directory = TestDirectory("pgb-place")
        defer { directory.remove() }
        let data = directory.file("data")
        #expect(DataDirectory.state(data) == .missing)
        for name in ["lost+found", ".snapshot", "pg_wal", "pgsql_tmp.pgbastion-quarantine-1"] {
            try DurableFiles.makeDirectory(data + "/" + name)
            #expect(DataDirectory.state(data) == .empty, "\(name)")
        }
        try DurableFiles.write("", to: data + "/pg_wal/000000010000000000000001")
        #expect(DataDirectory.state(data) == .present)
        // A link stays one, and what it leads to is written.
        try DurableFiles.link(directory.file("link"), to: data + "/PG_VERSION")
        try DurableFiles.write("15\n", to: directory.file("link"))
        #expect(DataDirectory.version(data)?.major == 15 && Paths.linkTarget(directory.file("link")) != nil)
        try DurableFiles.link(directory.file("later"), to: "data/../not-yet")
        #expect(Paths.resolved(directory.file("later")) == Paths.resolved(directory.path) + "/not-yet")
    }

    @Test func `a directory that cannot be renamed is filled in place, and so are its disks`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1", "node-2", "node-3") { nodes in
                let (primary, replica, third) = (nodes[0], nodes[1], nodes[2])
                let base = replica.server.socketDirectory
                // As on a server whose disks belong to root: their parents are not ours to write to.
                for name in ["disk", "fast"] { mkdir("\(base)/\(name)", 0o755) }
                mkdir(base + "/disk/data", 0o750)
                symlink("disk/data", replica.input.dataDirectory)
                chmod(base + "/disk", 0o555)
                defer { for name in ["disk", "fast"] { chmod("\(base)/\(name)", 0o755) } }

                try await primary.bootstrap()
                try await replica.perform(.initialize)
                #expect(rename(base + "/disk/data/pg_wal", base + "/fast/wal") == 0)
                symlink(base + "/fast/wal", base + "/disk/data/pg_wal")
                chmod(base + "/fast", 0o555)

                for round in 1...2 {
                    if round == 2 { replica.server.stop() }
                    try await replica.join(primary)
                    let caughtUp = await replica.catchesUp(with: primary)
                    #expect(caughtUp)
                }
                #expect(try Files.list(base + "/disk") == ["data"] && Files.list(base + "/fast") == ["wal"])
                #expect(Paths.linkTarget(replica.input.dataDirectory) == Paths.resolved(base + "/disk/data"))
                #expect(Paths.linkTarget(base + "/disk/data/pg_wal") == Paths.resolved(base + "/fast/wal"))
                func old(_ path: String) throws -> [String] { try Files.list(path)?.filter { $0.hasPrefix(DataPlace.inner) } ?? [] }
                #expect(try old(base + "/disk/data").count == 2 && old(base + "/fast/wal").count == 2)

                // A copy of this server has none of that.
                try await third.adapter.adopt(secrets: try #require(try await primary.adapter.secrets()))
                try await third.perform(.clone(source: replica.endpoint, slot: nil))
                #expect(try old(third.input.dataDirectory).isEmpty && old(third.input.dataDirectory + "/pg_wal").isEmpty)

                #expect(try await replica.adapter.pruneQuarantine(keepingDays: -1, freePercent: 0).count == 2)
                #expect(try old(base + "/disk/data").isEmpty && old(base + "/fast/wal").isEmpty)
            }
        }
    }

    @Test func `a number in a lock file that now belongs to another process keeps no server from starting`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                node.server.kill()
                let data = node.input.dataDirectory
                // It even stands in the data directory, as an operator's shell does.
                let other = TestProcess.start(["/usr/bin/env", "-C", data, "sleep", "60"])
                defer {
                    other.send(SIGKILL)
                    _ = other.waitForExit()
                }
                for path in [data + "/postmaster.pid", "\(node.server.socketDirectory)/.s.PGSQL.\(node.server.port).lock"] {
                    let text = try #require(try Files.read(path))
                    let end = try #require(text.firstIndex(of: "\n"))
                    try DurableFiles.write("\(other.pid)" + text[end...], to: path)
                }
                let sleeps = await Eventually.holds { HostProcess(pid: other.pid).program?.hasSuffix("sleep") == true }
                #expect(sleeps && !DataDirectory.hasPostmaster(data))
                try await node.perform(.prepareStandby(node.settings()))
                try await node.start()
                #expect(DataDirectory.hasPostmaster(data))
            }
        }
    }

    @Test func `an unwritten lock file is deleted unless a server runs in the data directory`() async {
        await #expect(processExitsWith: .success) {
            try await withNodes("node-1") { nodes in
                let node = nodes[0]
                try await node.bootstrap()
                let data = node.input.dataDirectory
                let locks = [data + "/postmaster.pid", "\(node.server.socketDirectory)/.s.PGSQL.\(node.server.port).lock"]
                for contents in ["", String(repeating: "\0", count: 90)] {
                    for path in locks { try DurableFiles.write(contents, to: path) }
                    try PostmasterLock.disownOrDeleteStale(dataDirectory: data, socketLocks: [locks[1]])
                    #expect(locks.allSatisfy { access($0, F_OK) == 0 })

                    node.server.kill()
                    let directory = try #require(FileStatus(of: data))
                    let haveExited = await Eventually.holds {
                        !HostProcess.all.contains { $0.workingDirectoryStatus?.isSameFile(as: directory) == true }
                    }
                    try #require(haveExited)
                    for path in locks { try DurableFiles.write(contents, to: path) }
                    try await node.perform(.prepareStandby(node.settings()))
                    try await node.start()
                    #expect(DataDirectory.hasPostmaster(data))
                }
            }
        }
    }

    @Test func `each socket directory has a lock file`() {
        let locks = PostmasterLock.socketLocks(directories: "/run/a, \"/b c\",@abstract", port: 5434)
        #expect(locks == ["/run/a/.s.PGSQL.5434.lock", "/b c/.s.PGSQL.5434.lock"])
    }

    @Test func `a line of the log is no value`() async throws {
        let runner = ProgramRunner(binDirectory: "/bin")
        let result = try await runner.run("sh", ["-c", "echo answer; echo 'LOG:  skipping missing file' >&2"], within: .seconds(10))
        #expect(result.value == "answer" && result.text == "answer" && result.lines.count == 2)
        let silent = try await runner.run("sh", ["-c", "echo 'LOG:  skipping' >&2"], within: .seconds(10))
        #expect(silent.value.isEmpty)
        // Whoever follows the lines may end the program by either of them.
        for stream in ["1", "2"] {
            await #expect(throws: BastionError.self) {
                try await runner.run("sh", ["-c", "echo stop >&\(stream); exec sleep 30"], within: .seconds(20)) {
                    line throws(BastionError) in throw BastionError(.failed, line)
                }
            }
        }
    }
}
