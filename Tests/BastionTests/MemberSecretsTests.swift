import AccessRules
import ClusterModel
import ConfigFiles
import FailoverCore
import NodeCore
import RaftIO
import Synchronization
import Testing

@testable import Backups
@testable import LocalNode
@testable import NodeDaemon

@Suite struct MemberSecretsTests {
    private func configuration(token: String, secret: String? = nil, previous: String? = nil) throws -> NodeConfiguration {
        let text: String = "version: 1\ncluster: {name: main}\nnode: {name: node1, address: 127.0.0.1}\n"
        var configuration: NodeConfiguration = try ConfigurationFile.parse(text: text, file: "test.yaml", tokenFiles: .skip).configuration
        configuration.api.authToken = Secret(token)
        configuration.raft.secret = secret.map { Secret($0) }
        configuration.raft.previousSecret = previous.map { Secret($0) }
        return configuration
    }

    private func accepted(_ secrets: MemberSecrets, _ configuration: NodeConfiguration) -> [String] {
        secrets.accepted(with: configuration).map(\.revealed)
    }

    private let authority: ClusterAuthority = ClusterAuthority(certificate: "certificate", key: Secret("key"))

    @Test func `an upgraded node keeps the token as a cluster secret only until all have the generated one`() throws {
        let own: NodeConfiguration = try configuration(token: "token")
        var (secrets, other): (MemberSecrets, MemberSecrets) = (MemberSecrets(), MemberSecrets.founding(own))
        #expect(accepted(secrets, own) == ["token"] && !accepted(other, own).contains("token"))
        secrets.update(from: own, state: nil, authority: authority)
        other.update(from: own, state: nil, authority: authority)
        let generated: String = try #require(other.rotated.first).revealed
        #expect(accepted(secrets, own) == ["token", generated])
        #expect(accepted(secrets.withoutFormer(in: own, awaitsNodes: true), own) == [generated])
        #expect(other.withoutFormer(in: own, awaitsNodes: true) == other)
        for var reduced in [secrets.withoutFormer(in: own), other.withoutFormer(in: own)] {
            reduced.update(from: own, state: nil, authority: authority)
            #expect(accepted(reduced, own) == [generated])
        }
    }

    @Test func `with a secret file only the configured secrets count, and the token admits no node`() throws {
        var secrets: MemberSecrets = MemberSecrets()
        let own: NodeConfiguration = try configuration(token: "token", secret: "new", previous: "old")
        secrets.update(from: own, state: nil, authority: authority)
        #expect(accepted(secrets, own) == ["new", "old"])
        #expect(secrets.keys(with: own) == MemberKeys(secrets: [Secret("new"), Secret("old")]))
    }

    @Test func `a retired token admits no node, and its replacement holds until the configuration has another`() throws {
        var secrets: MemberSecrets = MemberSecrets()
        let (old, rotated): (NodeConfiguration, Secret) = (try configuration(token: "old"), Secret("rotated"))
        (secrets.rotated, secrets.retired) = ([rotated], [MemberSecrets.digest(of: Secret("old"))])
        #expect(secrets.keys(with: old) == MemberKeys(secrets: [rotated], handed: rotated))
        secrets.replace(configured: Secret("old"), by: Secret("new"))
        #expect(secrets.keys(with: old) == MemberKeys(secrets: [rotated], token: Secret("new"), handed: rotated))
        #expect(secrets.apiToken(in: try configuration(token: "typed")) == Secret("typed"))
    }

    @Test func `refusals are counted in bounded memory, and logged once in a while`() throws {
        let lines: Mutex<Int> = Mutex(0)
        let log: RefusalLog = RefusalLog { _ in lines.withLock { $0 += 1 } }
        let server: NodeName = try #require(NodeName("node1"))
        for number in Array(0..<600) + [599] {
            let user: String = "\(number)" + String(repeating: "x", count: 1000)
            log.note(
                AccessRefusal(address: "10.0.9.50", user: user, database: "d", server: server, reason: "no"), count: 2)
        }
        #expect(log.counts.count == RefusalLog.maximumEntries && log.counts.first?.count == 4 && log.counts.first?.user.utf8.count == 63)
        #expect(lines.withLock { $0 } == 1)
    }

    @Test func `only an encrypted archive keeps the passwords of access rules`() throws {
        var state: ClusterState = ClusterState()
        let plain: String = "host all all 10.0.0.0/8 password\nhost all all all ldap ldapbindpasswd="
        state.accessRules = AccessRulesRecord(
            text: AccessText(hba: plain + "hunter2\n", ident: nil), version: 1, updatedAt: 0, updatedBy: "me")
        #expect(try RedactedState(state).state.accessRules?.text?.hba == plain + "!redacted\n")
        let whole: RedactedState = try RedactedState(state, keepsFreeText: true)
        #expect(whole.state.accessRules?.text?.hba == plain + "hunter2\n")
        #expect(try RedactedState.withoutRulePasswords(whole.bytes) == RedactedState(state).bytes)
    }
}
