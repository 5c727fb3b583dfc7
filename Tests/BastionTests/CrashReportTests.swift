import ClusterModel
import Testing

@testable import LocalNode


@Suite struct CrashReportTests {
    @Test func `the last words of a process are read field by field, whatever else stands there`() throws {
        let line = """
            time=1771293600 who=daemon version=1.0.0 signal=SIGILL cause="a check of the program failed" thread="NIO-ELT-0-#1" \
            later="a = b" stack="pgbastion+0x1a2b3c libc.so.6+0x27249 awaited by pgbastion+0x77"

            """
        let crash = try #require(CrashFacts(report: line, path: "/x/crash-daemon"))
        #expect(crash.who == "daemon" && crash.signal == "SIGILL" && crash.cause == "a check of the program failed")
        #expect(crash.seconds == 1_771_293_600 && crash.version == "1.0.0" && crash.thread == "NIO-ELT-0-#1")
        #expect(crash.stack == "pgbastion+0x1a2b3c libc.so.6+0x27249 awaited by pgbastion+0x77" && crash.path == "/x/crash-daemon")
    }

    @Test(arguments: ["", "\n", "time=x who=daemon signal=SIGILL", "time=1 who=", "=\"", "a=\"b", "time=1 signal=SIGILL"])
    func `what is no report is none`(text: String) {
        #expect(CrashFacts(report: text, path: "") == nil)
    }
}
