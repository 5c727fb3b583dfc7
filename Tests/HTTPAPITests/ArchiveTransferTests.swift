import ClusterModel
import Digests
import Glibc
import Logging
import Operations
import OperationsKit
import Synchronization
import Testing

@testable import HTTPAPI

/// `backup create` fetches the archive: what arrived counts only when the trailers say the same (C3).
@Suite struct ArchiveTransferTests {
    private static let head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nX-Archive-Name: main-x.tar.gz\r\n\r\n"

    private func read(_ text: String, step: Int) throws -> (end: ClientAnswer?, body: String) {
        let taken = Mutex<[UInt8]>([])
        let (end, _) = try receive(response: Array(text.utf8), step: step) { bytes in
            taken.withLock { $0 += bytes }
            return true
        }
        return (end, String(decoding: taken.withLock { $0 }, as: UTF8.self))
    }

    @Test(arguments: [1, 2, 5, 1000])
    func `the body goes to the sink as it comes, and trailers follow`(step: Int) throws {
        let (end, body) = try read(
            Self.head + "3\r\nabc\r\n4\r\ndefg\r\n0\r\nX-Content-SHA256: aa\r\nX-Content-Length: 7\r\n\r\n", step: step)
        let answer = try #require(end)
        #expect(body == "abcdefg")
        #expect(answer.body.isEmpty)
        #expect(answer.trailer("x-content-sha256") == "aa")
        #expect(answer.trailer("x-content-length") == "7")
    }

    @Test(arguments: ["3\r\nabc\r\n", "3\r\nab", "3\r\nabc\r\n0\r\n", "3\r\nabc\r\n0\r\nX-Content-Length: 3\r\n"])
    func `a cut stream is never complete`(rest: String) throws {
        #expect(try read(Self.head + rest, step: 3).end == nil)
    }

    @Test func `an answer that is an error keeps its body`() throws {
        let text = "HTTP/1.1 503 No\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"
        let (end, body) = try read(text, step: 4)
        let answer = try #require(end)
        #expect(answer.status == 503 && String(decoding: answer.body, as: UTF8.self) == "abc" && body.isEmpty)
    }
}

/// The same over a real socket.
@Suite struct ArchiveRouteTests {
    private static let bytes = (0..<300_000).map { UInt8(truncatingIfNeeded: $0 &* 7) }

    private func fetch(
        sha256: String = SHA256.hex(bytes), size: Int = bytes.count, breaksAfter: Int = .max
    ) async throws -> (name: String, bytes: [UInt8]) {
        var node = testNode(RecordedGateway(ExampleCluster.healthy))
        node.archive = { (request, _) throws(BastionError) in
            let position = Mutex(0)
            return BuiltArchive(name: "\(request.series)-\(request.labels["k"] ?? "").tar.gz", size: UInt64(size), sha256: sha256) {
                () throws(BastionError) -> [UInt8] in
                let start = position.withLock { $0 }
                guard start < breaksAfter else { throw BastionError(.io, "the disk broke") }
                let end = min(start + 70_000, Self.bytes.count)
                position.withLock { $0 = end }
                return Array(Self.bytes[start..<end])
            }
        }
        return try await withServer(node: node, token: nil) { bound, _ in
            let path = try #require(bound.socketPath)
            let invoker = HTTPOperationInvoker(settings: ClientSettings(endpoints: [try Endpoint("unix://" + path)]))
            let taken = Mutex<[UInt8]>([])
            let name = try await invoker.fetchArchive(
                ArchiveRequest(series: "s", labels: ["k": "v=1 ä"]), timeout: .seconds(20)
            ) { (piece) throws(BastionError) in taken.withLock { $0 += piece } }
            return (name, taken.withLock { $0 })
        }
    }

    @Test func `an archive arrives as it was sent`() async throws {
        let (name, bytes) = try await fetch()
        #expect(name == "s-v=1 ä.tar.gz" || name.hasPrefix("s-v=1"))
        #expect(bytes == Self.bytes)
    }

    @Test func `a wrong hash, a wrong length and a stream that breaks are 9`() async throws {
        for (sha256, size, breaks) in [
            (String(repeating: "0", count: 64), Self.bytes.count, Int.max), (SHA256.hex(Self.bytes), 5, Int.max),
            (SHA256.hex(Self.bytes), Self.bytes.count, 140_000),
        ] {
            let error = await #expect(throws: BastionError.self) {
                try await fetch(sha256: sha256, size: size, breaksAfter: breaks)
            }
            #expect(error?.code == .integrity)
        }
    }

    @Test func `reading the archive needs the role operate`() async {
        let api = TestAPI()
        #expect(await api.send("GET", "/v1/backup/archive", peer: .address("127.0.0.1")).status == 401)
        #expect(await api.send("GET", "/v1/backup/archive?mode=none").status == 400)
    }

    @Test func `a claimed window is told from a first claim`() async throws {
        let claim = #"{"series":"default","window":5,"window_seconds":3600,"by":"node1"}"#
        #expect(
            String(decoding: await TestAPI().send("POST", "/v1/backup/claim", body: claim).body, as: UTF8.self) == "{\"claimed\":true}\n")
        let taken = TestAPI(
            failing(BastionError(.preconditionFailed, "refused", checks: [FailedCheck(id: "backup.window_unclaimed", actual: "x")])))
        #expect(String(decoding: await taken.send("POST", "/v1/backup/claim", body: claim).body, as: UTF8.self) == "{\"claimed\":false}\n")
    }
}
