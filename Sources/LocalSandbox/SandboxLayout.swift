import ClusterModel
import FoundationEssentials
import Glibc
import Host

/// Where a sandbox keeps its nodes, and which ports they use. Everything is on loopback.
///
/// Node k of a sandbox uses eight ports from `basePort + 10 k` on.
package struct SandboxLayout: Sendable, Codable, Hashable {
    package var directory: String
    package var nodes: [SandboxNode]
    package var binDirectory: String
    package var token: String

    package init(directory: String, count: Int, basePort: Int, binDirectory: String, token: String) {
        self.directory = directory
        self.binDirectory = binDirectory
        self.token = token
        nodes = (1...count).map { SandboxNode(number: $0, basePort: basePort + 10 * ($0 - 1)) }
    }

    package func root(_ node: SandboxNode) -> String { "\(directory)/\(node.name)" }
    package func configuration(_ node: SandboxNode) -> String { "\(root(node))/pgbastion.yaml" }
    package func log(_ node: SandboxNode) -> String { "\(root(node))/daemon.log" }
    package func pidFile(_ node: SandboxNode) -> String { "\(root(node))/daemon.pid" }
    package func runDirectory(_ node: SandboxNode) -> String { "\(root(node))/run" }
    package func stateDirectory(_ node: SandboxNode) -> String { "\(root(node))/state" }
    package func dataDirectory(_ node: SandboxNode) -> String { "\(root(node))/data" }
    package func socket(_ node: SandboxNode) -> String { "\(runDirectory(node))/api.sock" }
    package static func file(_ directory: String) -> String { "\(directory)/sandbox.json" }

    /// The configuration file of one node: the guide's keys, with the paths and ports of the sandbox.
    package func yaml(_ node: SandboxNode, extra: String = "") -> String {
        """
        version: 1
        cluster:
          name: sandbox
        node:
          name: \(node.name)
          address: 127.0.0.1
          state_dir: \(stateDirectory(node))
          run_dir: \(runDirectory(node))
        raft:
          data_dir: \(root(node))/raft
          bind_port: \(node.raftPort)
          bootstrap: \(node.number == 1)
        proxy:
          primary_port: \(node.primaryPort)
          replica_port: \(node.replicaPort)
        api:
          port: \(node.apiPort)
          bind_address: 127.0.0.1
          auth_token: "\(token)"
        metrics:
          port: \(node.metricsPort)
        postgresql:
          bin_dir: \(binDirectory)
          data_dir: \(dataDirectory(node))
          port: \(node.postgresPort)
          connect_dsn: "host=\(runDirectory(node)) dbname=postgres"
        \(extra)
        """
    }
}

package struct SandboxNode: Sendable, Codable, Hashable {
    package var number: Int
    package var basePort: Int
    package init(number: Int, basePort: Int) {
        self.number = number
        self.basePort = basePort
    }
    package var name: String { "node\(number)" }
    package var primaryPort: Int { basePort }
    package var replicaPort: Int { basePort + 1 }
    package var apiPort: Int { basePort + 2 }
    package var metricsPort: Int { basePort + 3 }
    package var raftPort: Int { basePort + 4 }
    package var postgresPort: Int { basePort + 5 }
}

extension SandboxLayout {
    func save() throws(BastionError) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .prettyPrinted]
        do { try DurableFiles.replace(String(decoding: encoder.encode(self), as: UTF8.self), at: SandboxLayout.file(directory)) } catch let
            error
            as BastionError
        {
            throw error
        } catch {
            throw BastionError(.internal, "the sandbox cannot be described", detail: "\(error)")
        }
    }

    package static func load(_ directory: String) throws(BastionError) -> SandboxLayout {
        guard let text = Files.text(of: SandboxLayout.file(directory)) else {
            throw BastionError(
                .notFound, "there is no sandbox in \"\(directory)\"", hint: "start one with `pgbastion sandbox start`")
        }
        let layout: SandboxLayout
        do { layout = try JSONDecoder().decode(SandboxLayout.self, from: Data(text.utf8)) } catch {
            throw BastionError(.invalidData, "\"\(SandboxLayout.file(directory))\" cannot be read", detail: "\(error)")
        }
        // Safety: stopping a copy would delete the original.
        guard FileStatus(of: directory)?.isSameFile(as: FileStatus(of: layout.directory)) == true else {
            throw BastionError(
                .preconditionFailed, "\"\(directory)\" is a sandbox that was copied or moved from \"\(layout.directory)\"",
                hint: "a sandbox works only where it was started; delete this directory yourself")
        }
        return layout
    }
}
