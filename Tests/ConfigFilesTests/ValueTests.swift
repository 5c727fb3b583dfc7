import ClusterModel
import Testing

@testable import ConfigFiles

@Suite struct ValueTests {
    @Test func `two spellings of an address are one address`() {
        #expect(IPHost(unzoned: "::1") == IPHost(unzoned: "0:0:0:0:0:0:0:1"))
        #expect(IPHost(unzoned: "127.9.9.9")?.isLoopback == true)
        #expect(IPHost(unzoned: "::")?.isWildcard == true)
        #expect(IPHost(unzoned: "127.1") == nil)
        #expect(IPHost(unzoned: "fe80::1%eth0") == nil)
    }

    @Test func `digits where an address was meant are no host name in a file`() {
        for text in ["10.0.1", "10.0.1.300", "pg.1", "1:2:3"] { #expect(HostAddress(text)?.isMistyped == true, "\(text)") }
        for text in ["10.0.1.1", "fd00::1", "node1.example", "1a", "db_1"] { #expect(HostAddress(text)?.isMistyped == false, "\(text)") }
    }
}
