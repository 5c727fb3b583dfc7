import ClusterModel
import ConfigFiles
import Testing

@testable import LocalNode

@Suite struct ListenHostsTests {
    @Test(arguments: [
        ("10.0.1.1", ["0.0.0.0", "::"]), ("fd00::1", ["0.0.0.0", "::"]), ("node1.example", ["0.0.0.0", "::"]),
        ("127.0.0.1", ["127.0.0.1", "::1"]), ("localhost", ["127.0.0.1", "::1"]), ("::1", ["127.0.0.1", "::1"]),
        ("127.0.0.2", ["127.0.0.2"]),
    ])
    func `a node listens where others look for it`(address: String, hosts: [String]) {
        #expect(ListenHosts.of(address) { _ in true } == hosts)
    }

    @Test func `without IPv6 in the kernel only what was asked for by name is missing`() {
        #expect(ListenHosts.of("10.0.1.1") { _ in false } == ["0.0.0.0"])
        #expect(ListenHosts.of("localhost") { _ in false } == ["127.0.0.1"])
        #expect(ListenHosts.of("::1") { _ in false } == ["127.0.0.1", "::1"])
    }

    @Test func `addresses that were chosen are the only ones, each for its ports`() throws {
        let text = """
            node: {name: n1, address: 10.0.1.1}
            raft: {bind_address: [10.0.1.1, "fd00::1"]}
            proxy: {bind_address: 192.0.2.7}
            """
        let chosen = try ConfigurationFile.parse(Array(text.utf8), file: "test", tokenFiles: .skip).configuration
        #expect(chosen.raftHosts == ["10.0.1.1", "fd00::1"])
        #expect(chosen.proxyHosts == ["192.0.2.7"])
        let plain = "node: {name: n1, address: 127.0.0.2}"
        let one = try ConfigurationFile.parse(Array(plain.utf8), file: "test", tokenFiles: .skip).configuration
        #expect(one.raftHosts == ["127.0.0.2"] && one.proxyHosts == ["127.0.0.2"])
    }
}
