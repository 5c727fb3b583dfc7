import ClusterModel
import ConfigFiles
import Host
import Testing

@testable import LocalNode
@testable import Recovery

@Suite struct ConfigurationInitTests {
    private let folder = StoppedNode()

    @Test(arguments: ["token", "token\n", "token\r\n", "\u{FEFF}token\r\nmore\r\n"])
    func `the members' token is read as editors on any system write it`(text: String) throws {
        let file = folder.directory + "/members-token"
        try DurableFiles.replace(text, at: file)
        #expect(try TokenFile.token(in: file).revealed == "token")
    }

    @Test(arguments: [
        (["10.0.1.1"], "10.0.1.1"), (["2001:db8::1", "10.0.1.1"], "10.0.1.1"), (["2001:db8::1"], "2001:db8::1"),
    ])
    func `a machine with one address needs none said`(addresses: [String], chosen: String) throws {
        #expect(try OwnPlace.only(of: addresses) == chosen)
    }

    @Test func `among several addresses a person chooses, and is shown them`() {
        let error = #expect(throws: BastionError.self) { try OwnPlace.only(of: ["10.0.1.1", "192.0.2.7"]) }
        #expect(error?.code == .usage && error?.detail == "10.0.1.1, 192.0.2.7")
        #expect(throws: BastionError.self) { try OwnPlace.only(of: []) }
    }

    @Test func `the own address is the one towards the member`() throws {
        #expect(try OwnPlace.address(towards: "127.0.0.1") == "127.0.0.1")
    }

    @Test(arguments: [
        ("10.0.1.1", "10.0.1.1"), ("10.0.1.1:8300", "10.0.1.1"), ("http://10.0.1.1:8080/", "10.0.1.1"),
        ("[2001:db8::1]:8300", "2001:db8::1"),
    ])
    func `the host of a member is found in every form it is given in`(member: String, host: String) {
        #expect(ConfigurationInit.host(of: member) == host)
    }
}
