import ClusterModel
import Host
import PostgresControl
import Testing

@testable import LocalNode
@testable import LocalSandbox

extension ScenarioTests {
    /// A cluster of its own: a rotation changes secrets that other scenarios know.
    @Suite(.serialized, .cluster("access", nodes: 3)) struct Access {
        @Test func `a hand edit on a replica is reported, and hba set gives every node the same rules`() async throws {
            try await Scene.play("hba set", touching: .nothing) { scene in
                let sandbox: Sandbox = scene.sandbox
                func run(_ words: String) -> Shell.Result { ClientProgram.run(words, on: scene.replica, of: sandbox) }
                let question: String = "hba test --user eve --address 10.0.9.50 --node "
                try hold(
                    run("hba show").output.contains("host all all all scram-sha-256") && run("hba diff").status == 0, "\(run("hba diff"))")

                let file: String = sandbox.layout.dataDirectory(scene.replica) + "/pg_hba.conf"
                try hold(Shell.run("sed -i '/^# pgbastion: end/a host all eve all reject' '\(file)'").status == 0, "no edit")
                _ = try SimpleQuery.column("SELECT pg_reload_conf()", on: sandbox.adminConnection(scene.replica))
                try await sandbox.wait("doctor to see the difference", seconds: 20) {
                    run("doctor security").output.contains("other rules on")
                }
                try hold(run("hba diff").output.contains("+ host all eve all reject"), "\(run("hba diff"))")
                try hold(
                    run(question + scene.replica.name).status == 2 && run(question + scene.primary.name).status == 0, "the same verdict")

                let refused: Shell.Result = run("hba set --rules 'host all all all ldap ldapserver=x' --yes")
                try hold(refused.status != 0 && refused.errors.contains("PostgreSQL rejects"), "\(refused)")
                let set: Shell.Result = run("hba set --file '\(file)' --yes")
                try hold(set.status == 0 && run("hba diff").status == 0, "\(set)")
                for node in sandbox.members { try hold(run(question + node.name).status == 2, "\(node.name) admits eve") }
            }
        }

        @Test func `a rotation and a new token cause no failover, and the old password and secret are refused`() async throws {
            try await Scene.play("secrets rotate", touching: .nothing) { scene in
                let sandbox: Sandbox = scene.sandbox
                let state: String = sandbox.layout.stateDirectory(scene.replica)
                let postmaster: Int32? = sandbox.postmasterPID(scene.primary)
                try await sandbox.wait("encrypted replication", seconds: 60) {
                    ClientProgram.run("audit list --all -n 1000", on: scene.primary, of: sandbox).output.contains("by TLS only")
                }
                let authority: String? = Files.text(of: state + "/certificates/authority.crt")
                let password: Substring? = Files.text(of: state + "/postgresql/passfile-jobs")?.split(whereSeparator: { ":\n".contains($0) }
                ).last
                let old: String =
                    "host=127.0.0.1 port=\(scene.primary.postgresPort) dbname=postgres user=pgbastion_rewind password=\(password ?? "")"
                    + " sslcert=\(state)/none sslrootcert=\(state)/none"
                try hold(try SimpleQuery.column("SELECT 1", on: old) == ["1"], "the old password does not work at first")

                let rotated: Shell.Result = ClientProgram.run("secrets rotate --yes", on: scene.replica, of: sandbox)
                try hold(rotated.status == 0 && rotated.output.contains("is finished"), "\(rotated)")
                #expect(throws: (any Error).self) { try SimpleQuery.column("SELECT 1", on: old) }
                try await sandbox.wait("the end of the old CA", seconds: 10) {
                    Files.text(of: state + "/certificates/authority.crt")?.contains(authority ?? "") == false
                }
                let token: Secret = Secret(sandbox.layout.token)
                let files: [String] = sandbox.layout.nodes.map(sandbox.layout.configuration)
                let sites: [RecoverySite] = try files.map { try RecoverySite(configurationPath: $0) }
                let kept: MemberSecrets = MemberSecrets.load(for: sites[0].configuration)
                try hold(kept.rotated.count == 1 && kept.retired == [MemberSecrets.digest(of: token)], "the token is not retired")
                let tokens: Set<Secret?> = Set(sites.map(\.configuration.apiToken))
                try hold(tokens.count == 1 && !tokens.contains(token), "the token was not replaced")

                // A token in the file takes the place of the replacement. The other scenarios need the first one back.
                for (old, new) in [(token.revealed, "another-long-token-0123456789"), ("another-long-token-0123456789", token.revealed)] {
                    for (node, file) in zip(sandbox.layout.nodes, files) {
                        let text: String = Shell.text(file).replacing(old, with: new)
                        try hold(Shell.run("cat > '\(file)' <<'END'\n\(text)\nEND").status == 0, "the configuration was not written")
                        try hold(ClientProgram.run("config reload", on: node, of: sandbox).status == 0, "no reload")
                    }
                    // Connections with a secret that is no longer valid end after 5 s.
                    try await scene.lasts(.seconds(7))
                }
                _ = try SimpleQuery.column(
                    "SELECT pg_terminate_backend(pid) FROM pg_stat_replication", on: sandbox.adminConnection(scene.primary))
                try await scene.commits(20)
                try await scene.nothingChanged(postmaster: postmaster)
            }
        }
    }
}
