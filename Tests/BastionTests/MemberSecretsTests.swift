import AccessRules
import ClusterModel
import ConfigFiles
import FailoverCore
import NodeCore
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

    @Test func `the first token stays valid between members however often one node's token changes`() throws {
        var secrets: MemberSecrets = MemberSecrets()
        secrets.update(from: try configuration(token: "first"), state: nil)
        #expect(accepted(secrets, try configuration(token: "second")) == ["second", "first"])
        for token in ["second", "third", "fourth"] { secrets.update(from: try configuration(token: token), state: nil) }
        #expect(accepted(secrets, try configuration(token: "fourth")) == ["fourth", "third", "first"])
    }

    @Test func `with a secret file only the configured secrets count`() throws {
        var secrets: MemberSecrets = MemberSecrets()
        secrets.update(from: try configuration(token: "old"), state: nil)
        #expect(accepted(secrets, try configuration(token: "new", secret: "new", previous: "old")) == ["new", "old"])
        #expect(accepted(secrets, try configuration(token: "new", secret: "new")) == ["new"])
    }

    @Test func `a retired token is refused, and a new one admits joining nodes`() throws {
        var secrets: MemberSecrets = MemberSecrets()
        (secrets.rotated, secrets.retired) = ([Secret("rotated")], [MemberSecrets.digest(of: Secret("old"))])
        secrets.update(from: try configuration(token: "old"), state: nil)
        #expect(accepted(secrets, try configuration(token: "old")) == ["rotated"])
        #expect(accepted(secrets, try configuration(token: "new")) == ["rotated", "new"])
    }

    @Test func `refusals are counted in bounded memory, and logged once in a while`() throws {
        let lines: Mutex<Int> = Mutex(0)
        let log: RefusalLog = RefusalLog { _ in lines.withLock { $0 += 1 } }
        let server: NodeName = try #require(NodeName("node1"))
        for number in Array(0..<600) + [599] {
            let user: String = "\(number)" + String(repeating: "x", count: 1000)
            log.note(
                AccessRefusal(address: "10.0.9.50", user: user, database: "d", server: server, reason: "no", isEnforced: true), count: 2)
        }
        #expect(log.counts.count == RefusalLog.maximumEntries && log.counts.first?.count == 4 && log.counts.first?.user.utf8.count == 63)
        #expect(lines.withLock { $0 } == 1)
    }

    @Test func `an archive keeps the access rules without their passwords`() throws {
        var state: ClusterState = ClusterState()
        let plain: String = "host all all 10.0.0.0/8 password\nhost all all all ldap ldapbindpasswd="
        state.accessRules = AccessRulesRecord(
            text: AccessText(hba: plain + "hunter2\n", ident: nil), version: 1, updatedAt: 0, updatedBy: "me")
        #expect(try RedactedState(state).state.accessRules?.text?.hba == plain + "!redacted\n")
    }
}
