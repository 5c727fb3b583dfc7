import ClusterModel
import Host
import PostgresTestKit
import Testing

@testable import PostgresControl

@Suite struct ServerLogCopyTests {
    @Test func `AG19 the saved log has the ends of the newest files, within a tenth of the free space`() throws {
        let directory = TestDirectory("pgb-log")
        defer { directory.remove() }
        let (log, saved) = (directory.file("log"), directory.file("saved"))
        try DurableFiles.makeDirectory(log + "/subdirectory")
        for day in 1...8 { try DurableFiles.write("day \(day)", to: log + "/\(day).log", lasting: false) }
        try DurableFiles.write(String(repeating: "x", count: 4 << 20) + "PANIC", to: log + "/9.log", lasting: false)

        try ServerLogCopy.save(from: log, to: saved, freeBytes: 1 << 40)
        #expect(try Files.list(saved) == (2...9).map { "\($0).log" })
        #expect(try Files.read(saved + "/2.log") == "day 2")
        let end = try #require(try Files.readBytes(saved + "/9.log"))
        #expect(end.count == 4_194_304)
        #expect(Array(end.suffix(5)) == Array("PANIC".utf8))

        let small = directory.file("small")
        try ServerLogCopy.save(from: log, to: small, freeBytes: 50)
        #expect(try Files.list(small) == ["9.log"])
        #expect(try Files.read(small + "/9.log") == "PANIC")
    }
}
