import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import NodeCore
import RaftIO
import Secrecy
import Testing

@testable import Guard
@testable import LocalNode
@testable import NodeDaemon
@testable import PostgresControl

/// Every file that a released program left in its state directory is read without loss. Most readers take a file that they cannot
/// decode for a missing one, so a daemon that starts proves little.
@Suite struct ReleasedStateFileTests {
    /// Locks, and files that are written for PostgreSQL or the operator.
    private static let notRead: Set<String> = [
        "guard/LOCK", "postgresql/passfile", "postgresql/passfile-jobs", "postgresql/pgbastion.conf", "postgresql/replaced-access-rules",
    ]
    /// `ReleasedClusterTests` opens them.
    private static let openedElsewhere: Set<String> = ["backups", "runs"]

    @Test(arguments: ReleasedNode.clusters, ReleasedNode.members)
    func `every file of a state directory is read without loss`(cluster: String, name: String) throws {
        let node: ReleasedNode = try ReleasedNode(name, of: cluster)
        let raft: StoppedDirectory = try StoppedDirectory.open(node.raft)
        let files: [String] = Files.names(in: node.state).flatMap { (entry: String) -> [String] in
            guard ["certificates", "guard", "postgresql"].contains(entry) else { return [entry] }
            return Files.names(in: "\(node.state)/\(entry)").map { "\(entry)/\($0)" }
        }
        #expect(files.contains("generation") && files.contains("postgresql/secrets.json"))
        for file in files where !Self.notRead.contains(file) && !Self.openedElsewhere.contains(file) {
            let text: String = try #require(Files.text(of: "\(node.state)/\(file)"))
            if let read: [UInt8] = try encodedAgain(file, text: text, of: node, raft: raft) {
                #expect(try JSONParser.parse(Array(text.utf8)).values(notIn: try JSONParser.parse(read)) == [], "\(file)")
            } else {
                #expect(try isUnderstood(file, text: text, of: node, raft: raft), "\(file)")
            }
        }
    }

    /// What the program reads from a file, as JSON; nil for a file that it reads only in part, or that is not JSON.
    private func encodedAgain(_ file: String, text: String, of node: ReleasedNode, raft: StoppedDirectory) throws -> [UInt8]? {
        let path: String = "\(node.state)/\(file)"
        switch file {
        case "guard/state": return try StateCodec.encode(GuardFiles.load(path))
        case "health-history.json": return try StateCodec.encode(HealthHistory(path: path).entries)
        case "member-secrets.json": return try StateCodec.encode(MemberSecrets.load(for: node.configuration))
        case "membership.json": return try StateCodec.encode(MembershipFiles(configuration: node.configuration).record)
        case "progress.json": return Array(RevertDetector(path: path, identity: raft.identity, log: { _ in }).helloValue.utf8)
        case "postgresql/access-rules-in-force.json": return try StateCodec.encode(try OwnJSON.decode(LocalAccess.self, text, path))
        case "postgresql/adopted.json": return try StateCodec.encode(try AdoptedConfiguration.read(path))
        case "postgresql/data-id.json": return try StateCodec.encode(try DataIdentity.read(path))
        case "postgresql/primary-dependencies.json": return try StateCodec.encode(try OwnJSON.decode(DataDependencies.self, text, path))
        case "postgresql/secrets.json": return try StateCodec.encode(try OwnJSON.decode(PostgresSecrets.self, text, path))
        case "members.json":
            let members: [JSONValue] = try RememberedMembers(node.configuration).load().map {
                ["member": try JSONText.value(of: $0.memberID), "host": .string($0.host), "port": .integer($0.port)]
            }
            return JSONValue.array(members).bytes
        case "pledge.json":
            let ballot: FencingToken = try PledgeFile(stateDirectory: node.state).load(raft.clusterID)
            let pledge: JSONValue = ["cluster": try JSONText.value(of: raft.clusterID), "ballot": try JSONText.value(of: ballot)]
            return pledge.bytes
        default: return nil
        }
    }

    /// False for a file that this test does not know.
    private func isUnderstood(_ file: String, text: String, of node: ReleasedNode, raft: StoppedDirectory) throws -> Bool {
        let certificates: CertificateFiles = CertificateFiles(stateDirectory: node.state)
        let state: ClusterState = raft.complete.state
        switch file {
        case "certificates/authority.crt", "certificates/node.crt":
            return CertificateAuthority.hasSigned(text, any: try Certificate.read(certificates.authorities).map(\.pem))
        case "certificates/authority.key": return CertificateAuthority.belong(text, Secret(text))
        case "certificates/node.key":
            return CertificateAuthority.belong(try Certificate.read(certificates.certificate)[0].pem, Secret(text))
        case "cluster-secret": return MemberSecrets.load(for: node.configuration).rotated.first.map { $0.revealed + "\n" } == text
        case "feature-level": return state.requiresProof
        case "generation":
            let generation: GenerationFile = GenerationFile(path: node.configuration.node.generationFile)
            var older: StableIdentity = raft.identity
            older.generation -= 1
            return try generation.knowsNewer(than: older, writes: .max) && !generation.knowsNewer(than: raft.identity, writes: .max)
        case "last-action":
            let files: MembershipFiles = MembershipFiles(configuration: node.configuration)
            return files.bootstrapPolicy(configurationPath: node.configurationPath).lastAction?.rawValue ?? "" == text
        case "postgresql/access-rules-version": return text.split(separator: " ").first.flatMap { UInt64($0) } == state.accessRules?.version
        default: return false
        }
    }
}
