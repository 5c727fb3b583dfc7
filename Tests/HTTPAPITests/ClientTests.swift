import ClusterModel
import RaftCore
import Testing

@testable import HTTPAPI

@Suite struct ClientTests {
    @Test func `an address that was waited for in vain is tried last, until it answers`() throws {
        let (memory, all) = (SilentEndpoints(), try ["http://a:1", "http://b:1", "http://c:1"].map { try Endpoint($0) })
        memory.recordFailure(toReach: all[0], after: .seconds(2))
        memory.recordFailure(toReach: all[1], after: .milliseconds(1))
        #expect(memory.ordered(all) == [all[1], all[2], all[0]])
        memory.recordAnswer(from: all[0])
        #expect(memory.ordered(all) == all)
    }

    @Test func `addresses of daemons are read and printed`() throws {
        for text in [
            "unix:///run/pgbastion/api.sock", "http://node1:8080", "https://10.0.1.1:8443", "http://[::1]:8080",
        ] {
            #expect(try Endpoint(text).description == text)
        }
        #expect(try Endpoint("http://node1").description == "http://node1:8080")
        for bad in [
            "", "node1:8080", "ftp://x", "unix://relative", "http://", "http://a b", "http://n:0", "http://n:99999",
            "http://u@h:1", "http://h/path", "https://h\r\n:1",
        ] {
            let error = #expect(throws: BastionError.self, "\(bad)") { try Endpoint(bad) }
            #expect(error?.code == .usage)
        }
    }

    private func body(_ text: String, step: Int, needsClose: Bool) throws -> String? {
        let (answer, wasClosed) = try receive(response: Array(text.utf8), step: step)
        #expect(wasClosed == needsClose)
        return answer.map { String(decoding: $0.body, as: UTF8.self) }
    }

    @Test(arguments: [1, 2, 7, 1000])
    func `answers are read by length, by chunks and to the end, in any pieces`(step: Int) throws {
        #expect(try body("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc", step: step, needsClose: false) == "abc")
        let chunked = "HTTP/1.1 503 X\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2;x\r\nde\r\n0\r\n\r\n"
        #expect(try body(chunked, step: step, needsClose: false) == "abcde")
        #expect(try body("HTTP/1.0 200 OK\r\n\r\nabc", step: step, needsClose: true) == "abc")
    }

    @Test func `answers that are broken, too long or cut are told apart from complete ones`() throws {
        for bad in [
            "", "SSH-2.0\r\n\r\n", "HTTP/1.1 abc\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabc", "HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n7fffffffffffffff\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 99999999\r\n\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 101\r\n\r\n" + String(repeating: "x", count: 101),
        ] {
            #expect(try receive(response: Array(bad.utf8), step: 5).answer == nil, "\(bad)")
        }
    }

    @Test func `every mutated answer has an outcome`() {
        var generator = SeededGenerator(seed: 11)
        let seed = Array("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nX: y\r\n\r\n3\r\nabc\r\n0\r\n\r\n".utf8)
        for _ in 0..<3000 {
            var bytes = seed
            for _ in 0..<Int.random(in: 1...5, using: &generator) {
                bytes[Int.random(in: 0..<bytes.count, using: &generator)] = UInt8.random(in: 0...255, using: &generator)
            }
            #expect(throws: Never.self) { try receive(response: bytes, step: bytes.count) }
        }
    }
}
