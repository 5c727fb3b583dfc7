import Testing

@testable import PostgresControl

struct ProgramOutputTests {
    @Test(arguments: 1...9)
    func `lines are the same wherever the buffers end, and a long one is cut`(bufferBytes: Int) {
        let bytes = Array("größe\r\n\n1%\r2%\r0123456789abc\nrest".utf8)
        var splitter = LineSplitter(maximumLineBytes: 10)
        var lines: [String] = []
        for start in stride(from: 0, to: bytes.count, by: bufferBytes) {
            lines += bytes[start...].prefix(bufferBytes).withUnsafeBytes { splitter.lines(endingIn: $0) }
        }
        let (rest, nothing) = (splitter.takeLine(), splitter.takeLine())
        #expect(lines == ["größe", "1%", "2%", "0123456789"] && rest == "rest" && nothing == nil)
    }

    @Test func `a program that prints 100 MB is not held up, and its last lines are kept`() async throws {
        let script = "yes \(String(repeating: "x", count: 999)) | head -n 100000; printf end"
        let result = try await ProgramRunner(binDirectory: "/bin").run("sh", ["-c", script], within: .seconds(45))
        #expect(result.succeeded && result.value == "end" && result.output.count <= ProgramRunner.keptLines)
    }
}
