import ClusterModel
import FoundationEssentials
import Glibc
import Guard
import Testing

@Suite struct InvariantLogTests {
    @Test func `starts and violations are appended to the file`() throws {
        let path = "/tmp/pgbastion-test-\(getpid())-invariant-log"
        try Data("earlier\n".utf8).write(to: URL(filePath: path))
        defer { unlink(path) }
        let log = try #require(InvariantLog(path: path))
        try log.recordStart(process: "guard")
        log.recordViolation(process: "guard", message: "no timer")
        let text = String(decoding: try Data(contentsOf: URL(filePath: path)), as: UTF8.self)
        #expect(text.hasPrefix("earlier\nchecking guard pid=\(getpid())\nviolation guard pid=\(getpid()) ("))
        #expect(text.hasSuffix("): no timer\n"))
    }

    @Test(arguments: [("1", "the path is not absolute"), ("/nonexistent/log", "No such file or directory"), ("/tmp", "Is a directory")])
    func `a path that cannot take a violation stops the start`(path: String, detail: String) throws {
        let log = try #require(InvariantLog(path: path))
        let error = #expect(throws: BastionError.self) { try log.recordStart(process: "daemon") }
        #expect(error?.code == .invalidConfiguration)
        #expect(error?.detail == detail)
    }

    @Test func `an empty value names no log`() { #expect(InvariantLog(path: "") == nil) }
}
