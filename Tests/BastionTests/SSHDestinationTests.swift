import ClusterModel
import Testing

@testable import LocalNode

@Suite struct SSHDestinationTests {
    @Test func `a node's own destination wins over the pattern, and the default is its address or else its name`() throws {
        let named = try SSHDestinations(hosts: ["admin@{node}.example.com", "node2=root@db2"])
        #expect(try named.destination(node: "node1", host: "10.0.1.1") == "admin@node1.example.com")
        #expect(try named.destination(node: "node2", host: "10.0.1.2") == "root@db2")
        #expect(try SSHDestinations(hosts: []).destination(node: "node1", host: "10.0.1.1") == "10.0.1.1")
        #expect(try SSHDestinations(hosts: []).destination(node: "node1", host: nil) == "node1")
    }

    @Test(arguments: ["db2", "node2=", "node2=-oProxyCommand=x", "node2=a b", "node2=$(id)", "=db2", "{node};id"])
    func `what ssh or a shell could misread is refused`(host: String) throws {
        #expect(throws: BastionError.self) { try SSHDestinations(hosts: [host]) }
        #expect(throws: BastionError.self) { try SSHDestinations(hosts: []).destination(node: "node2", host: "-\(host)") }
    }

    @Test func `a banner is not taken for the error of a script`() {
        let marker: String = SSHDestinations.startMarker
        #expect(SSHDestinations.scriptErrors(in: ["Authorized use only", marker, "no space"]) == ["no space"])
        #expect(SSHDestinations.scriptErrors(in: ["Authorized use only" + marker]).isEmpty)
        #expect(SSHDestinations.scriptErrors(in: ["Permission denied"]) == ["Permission denied"])
    }
}
