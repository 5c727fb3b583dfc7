import ClusterModel
import ConfigFiles
import Glibc
import Host
import Testing

/// An unpacked copy of one node of a cluster in `Tests/Released/clusters`, with what the released program said of it.
final class ReleasedNode: Sendable {
    static let root: String = "/" + #filePath.split(separator: "/").dropLast(2).joined(separator: "/") + "/Released"
    static let clusters: [String] = Files.names(in: root + "/clusters")
    static let members: [String] = ["node1", "node2", "node3"]
    /// node3 after `restore --bootstrap`.
    static let restored: String = "restored"

    let name: String
    let directory: String
    /// Of the whole cluster.
    let account: JSONValue
    let configuration: NodeConfiguration

    var configurationPath: String { directory + "/pgbastion.yaml" }
    var raft: String { configuration.raft.dataDirectory }
    var state: String { configuration.node.stateDirectory }

    init(_ name: String, of cluster: String) throws {
        let source: String = "\(Self.root)/clusters/\(cluster)"
        let copy: String = "/tmp/pgbastion-released-test-\(getpid())-\(UInt32.random(in: .min ... .max))"
        let unpack: String = """
            mkdir -m 700 \(copy) && cd \(copy) && tar -xJf '\(source)/nodes.tar.xz' --strip-components 1 \(name) &&
            sed -i 's|/run/lab/main/node[0-9]|\(copy)|g' pgbastion.yaml
            """
        try #require(system(unpack) == 0)
        self.name = name
        directory = copy
        account = try JSONParser.parse(try Files.bytes(of: source + "/account.json"))
        configuration = try ConfigurationFile.load(path: copy + "/pgbastion.yaml").configuration
    }

    deinit { Files.removeTree(directory) }

    func recorded(_ keys: String...) throws -> JSONValue { try #require(account.value(at: ["nodes", name] + keys)) }
}

extension JSONValue {
    /// The values that `other` lacks or has differently, with their paths. The order in arrays does not count: some stand for dictionaries.
    func values(notIn other: JSONValue) -> [String] { Set(leaves(at: "")).subtracting(other.leaves(at: "")).sorted() }

    private func leaves(at path: String) -> [String] {
        if let members { return members.flatMap { $0.value.leaves(at: "\(path).\($0.name)") } }
        if let elements { return elements.flatMap { $0.leaves(at: path) } }
        return isNull ? [] : ["\(path) = \(self)"]
    }
}
