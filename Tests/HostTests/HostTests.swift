import ClusterModel
import Glibc
import RaftCore
import Testing

@testable import Host

@Suite final class HostTests {
    private let directory: String

    init() throws { directory = try DurableFiles.makeTemporaryDirectory(named: "host-test") }

    deinit { do { try FileEntry(directory).deleteTree() } catch { Issue.record(error) } }

    @Test(
        arguments: [
            ("work_mem = 1MB", "1MB"), ("  Work_Mem\t'it''s' # note", "it's"), ("work_mem='a\\'b\\\\'\r", "a'b\\"),
            ("work_mem 4MB#note", "4MB"), ("work_mem = '\\101\\n'", "A\n"), ("work_mem = '\u{301}x'", "\u{301}x"), ("#work_mem = 1MB", nil),
        ] as [(String, String?)])
    func `a setting is read as PostgreSQL reads it`(line: String, value: String?) {
        #expect(SettingsText("a = 1\r\n\(line)\nb = 2").value(of: "work_mem") == value)
    }

    @Test func `the free share of a file system of 8 EiB is computed without overflow`() {
        #expect(!DiskSpace(freeBytes: 1 << 62, totalBytes: 1 << 63).hasLessFree(thanPercent: 10))
        #expect(DiskSpace(freeBytes: 1 << 59, totalBytes: 1 << 63).hasLessFree(thanPercent: 10))
    }

    @Test func `an edit keeps the bytes of the other lines, the mode and the link`() throws {
        let kept = Array("# caf".utf8) + [0xE9] + Array("\r\nport = 1\r\n".utf8)
        let (file, link) = (directory + "/real.conf", directory + "/link.conf")
        try DurableFiles.replace(kept + Array("work_mem '1MB'\r\n".utf8), at: file, mode: 0o640)
        try DurableFiles.link(link, to: file)
        try SettingsText.edit(file: link) { $0.delete(settings: ["work_mem"]) }
        #expect(try Files.readBytes(file) == kept)
        #expect(FileStatus(of: file)?.permissions == 0o640 && FileStatus(ofEntry: link)?.kind == .link)
    }

    @Test func `quoted text comes back unchanged from a settings file and from a shell`() async throws {
        var generator = SeededGenerator(seed: 43)
        let pieces = ["'", "\\", "\u{301}", "\"", "$x", "#", " ", "é", "n", "0", "`", "="]
        let texts = (0..<200).map { _ in (0..<6).compactMap { _ in pieces.randomElement(using: &generator) }.joined() }
        for text in texts { #expect(SettingsText("a = " + SettingsText.quoted(text)).value(of: "a") == text) }
        let script = "printf '%s\\n' " + texts.map(ShellWord.quoted).joined(separator: " ")
        #expect(try await ExternalTool(program: "/bin/sh").run(["-c", script]).output == Array(texts.map { $0 + "\n" }.joined().utf8))
    }

    @Test func `replace does not follow a link`() throws {
        try DurableFiles.replace("theirs", at: directory + "/target")
        try DurableFiles.link(directory + "/link", to: directory + "/target")
        try DurableFiles.replace("ours", at: directory + "/link")
        #expect(Files.text(of: directory + "/target") == "theirs" && Files.text(of: directory + "/link") == "ours")
    }

    @Test func `a lock excludes others until it is released`() throws {
        let lock = try #require(FileLock(path: directory + "/lock"))
        let isRefused = FileLock(path: directory + "/lock") == nil && errno == EWOULDBLOCK
        #expect(isRefused)
        lock.release()
        #expect(FileLock(path: directory + "/lock") != nil)
    }

    @Test func `a process is described by the kernel`() {
        let own = HostProcess.current
        #expect(own.parent == getppid() && own.user == geteuid() && own.isRunning && own.arguments == CommandLine.arguments)
        #expect(HostProcess.all.contains(own))
        #expect(own.startTime.map { $0 <= Int64(time(nil)) + 1 } == true)
        #expect(!HostProcess(pid: .max).exists && HostProcess(pid: .max).state == nil)
    }

    @Test func `a tool is ended at its timeout`() async {
        let error = await #expect(throws: BastionError.self) {
            try await ExternalTool(program: "/bin/sleep", timeout: .milliseconds(50)).run(["600"])
        }
        #expect(error?.message.contains("did not finish") == true)
    }
}
