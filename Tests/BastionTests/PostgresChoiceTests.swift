import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import Host
import Testing

@testable import LocalNode
@testable import LocalSandbox

/// Which PostgreSQL a new cluster gets.
@Suite struct PostgresChoiceTests {
    @Test func `a sandbox runs the version or the programs that somebody names, and says what there is`() throws {
        let newest = try SandboxPrograms().find()
        let version = try #require(newest.split(separator: "/").compactMap { Int($0) }.first)
        #expect(try SandboxPrograms(version: version).find() == newest)
        #expect(try SandboxPrograms(directory: newest + "/").find() == newest)
        let missing: Int = try #require(PostgresVersion.supported.first { !Files.isExecutable("/usr/lib/postgresql/\($0)/bin/postgres") })
        let absent = #expect(throws: BastionError.self) { try SandboxPrograms(version: missing).find() }
        #expect(absent?.detail?.contains("\(version) in \(newest)") == true && absent?.hint?.contains("postgresql-\(missing)") == true)
        let empty = #expect(throws: BastionError.self) { try SandboxPrograms(directory: "/nonexistent").find() }
        #expect(empty?.message.contains("lacks postgres, initdb") == true)
        let old = #expect(throws: BastionError.self) { try SandboxPrograms(version: 13).find() }
        #expect(old?.message == FoundingCheck.refusal(of: 13)?.message)
    }

    @Test func `no new cluster begins with a PostgreSQL that is not supported, and one that is there goes on`() async throws {
        #expect((13...20).filter { FoundingCheck.refusal(of: $0) != nil } == [13, 20])
        let directory = "/tmp/pgbastion-test-\(getpid())-founding"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { Files.removeTree(directory) }
        let program = directory + "/postgres"
        try Data("#!/bin/sh\necho 'postgres (PostgreSQL) 13.23'\n".utf8).write(to: URL(filePath: program))
        #expect(chmod(program, 0o755) == 0)
        let text = """
            node: {name: n1, address: 127.0.0.1}
            postgresql: {bin_dir: \(directory), data_dir: \(directory)/data, port: 5434}
            """
        func check(_ more: String = "", restoring method: CopyMethod? = nil) async throws {
            var configuration = try ConfigurationFile.parse(Array((text + more).utf8), file: "test", tokenFiles: .skip).configuration
            configuration.postgresql?.bootstrap.method = method
            try await FoundingCheck.requireSupported(configuration)
        }
        let refusal = await #expect(throws: BastionError.self) { try await check() }
        #expect(refusal?.code == .invalidConfiguration && refusal?.hint?.contains("14 to 19") == true)
        try await check("\nstandby_cluster: {host: 127.0.0.2, port: 5432}")
        try await check(restoring: CopyMethod(name: "pgbackrest", command: []))
        #expect(mkdir(directory + "/data", 0o700) == 0)
        try Data("13\n".utf8).write(to: URL(filePath: directory + "/data/PG_VERSION"))
        try await check()
        try Data("#!/bin/sh\necho 'postgres (PostgreSQL) 20.1'\n".utf8).write(to: URL(filePath: program))
        let newer = await #expect(throws: BastionError.self) { try await check() }
        #expect(newer?.detail?.contains("newer") == true)
    }

    @Test func `the package recommends the supported versions`() throws {
        let root: String = "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        let control: String = try #require(Files.text(of: root + "/packaging/debian/control"))
        let names: [String] = PostgresVersion.supported.reversed().map { "postgresql-\($0)" }
        #expect(control.contains("Recommends: postgresql | \(names.joined(separator: " | "))\n"))
    }
}
