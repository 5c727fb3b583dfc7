import Glibc
import PostgresTestKit
import Testing

@testable import LocalSandbox

extension ScenarioTests.ThreeNodes {
    /// How the client finds a daemon and a token (docs/command-line.md#where-a-command-goes), with the real program and a real API.
    @Suite(.serialized) struct Connections {
        @Test func `addresses are tried in order, and a dead one does not keep the next from answering`() async throws {
            let (sandbox, node) = try await place()
            let dead = "--addr http://127.0.0.1:1 --addr unix:///nowhere/api.sock"
            let line = "leader \(dead) --addr \(address(node)) -v"
            let answered = ClientProgram.run(line, on: node, of: sandbox, environment: token(sandbox))
            #expect(answered.status == 0, "\(answered)")
            #expect(answered.errors.contains("http://127.0.0.1:1: connection refused"), "\(answered)")
            #expect(answered.errors.contains("\(address(node)): answered 200 in "), "\(answered)")
            let nobody = ClientProgram.run("leader \(dead)", on: node, of: sandbox)
            #expect(nobody.status == 5, "\(nobody)")
            let tried = nobody.errors.split(separator: "\n").filter { $0.contains("detail: ") }
            #expect(tried.count == 2 && tried[0].contains("http://127.0.0.1:1:") && tried[1].contains("unix:///nowhere"), "\(nobody)")
        }

        @Test func `a rejected token is exit 4 and its source is named, never the token`() async throws {
            let (sandbox, node) = try await place()
            let file = "\(sandbox.layout.directory)/wrong-token"
            _ = Shell.run("umask 077; echo wr0ng > '\(file)'")
            defer { unlink(file) }
            let line = "pause --addr \(address(node))"
            let byVariable = ClientProgram.run(line, on: node, of: sandbox, environment: ["PGBASTION_TOKEN": "wr0ng"])
            #expect(byVariable.status == 4 && byVariable.errors.contains("the token from PGBASTION_TOKEN was rejected"), "\(byVariable)")
            // The file stands before the variable, so the right one there does not help.
            let byFile = ClientProgram.run("\(line) --token-file '\(file)'", on: node, of: sandbox, environment: token(sandbox))
            #expect(byFile.status == 4 && byFile.errors.contains("the token from \(file) was rejected"), "\(byFile)")
            #expect(!(byVariable.errors + byFile.errors).contains("wr0ng"))
            let missing = ClientProgram.run("\(line) --token-file /nowhere/token", on: node, of: sandbox)
            #expect(missing.status == 4 && missing.errors.contains("\"/nowhere/token\" cannot be read"), "\(missing)")
        }

        @Test func `a token file that everybody can read gives a warning`() async throws {
            let (sandbox, node) = try await place()
            let file = "\(sandbox.layout.directory)/open-token"
            _ = Shell.run("echo '\(sandbox.layout.token)' > '\(file)'; chmod 644 '\(file)'")
            defer { unlink(file) }
            let line = "leader --addr \(address(node)) --token-file '\(file)'"
            let open = ClientProgram.run(line, on: node, of: sandbox)
            #expect(open.status == 0 && open.errors.contains("warning: the token file \"\(file)\" can be read by every user"), "\(open)")
            chmod(file, 0o600)
            let closed = ClientProgram.run(line, on: node, of: sandbox)
            #expect(closed.status == 0 && closed.errors.isEmpty, "\(closed)")
        }

        @Test func `contexts are added, used, and removed; a protected one asks for the name`() async throws {
            let (sandbox, node) = try await place()
            let home = "\(sandbox.layout.directory)/contexts-home"
            defer { _ = Shell.run("rm -rf '\(home)'") }
            func run(_ line: String) -> Shell.Result {
                var variables = token(sandbox)
                variables["XDG_CONFIG_HOME"] = home
                return ClientProgram.run(line, on: node, of: sandbox, environment: variables)
            }
            #expect(run("context list").output == "no contexts\n")
            let added = run("context add trial --addr \(address(node)) --protected --default-output name")
            #expect(added.status == 0, "\(added)")
            #expect(run("context add trial --addr \(address(node)) --protected --default-output name").status == 0)
            #expect(run("context add trial --addr http://127.0.0.1:1").status == 3)
            #expect(run("context add trial2 --addr nonsense").status == 64)
            let plain = run("context add trial2 --addr http://0.0.0.0:\(node.apiPort) --token-file /nowhere/token")
            #expect(plain.status == 64 && plain.errors.contains("use https://"), "\(plain)")
            #expect(run("context list -o name").output == "trial\n")
            #expect(Shell.run("stat -c %a '\(home)/pgbastion/contexts.yaml'").output == "600\n")
            #expect(run("peers --context trial").output.split(separator: "\n").count == 3)
            #expect(run("peers --context trail").status == 10)
            let asked = run("switchover --yes --context trial")
            #expect(asked.status == 64 && asked.errors.contains("pass --confirm NAME"), "\(asked)")
            let wrong = run("switchover --confirm other --context trial")
            #expect(wrong.status == 3 && wrong.errors.contains("not_confirmed"), "\(wrong)")
            #expect(run("context use trial").status == 0)
            #expect(run("peers").output.split(separator: "\n").count == 3)
            #expect(run("context use nothing").status == 10)
            #expect(run("context remove trial").status == 0)
            #expect(run("context list").output == "no contexts\n")
            // Without a context the daemon of the configuration file answers again, as a table.
            #expect(run("peers").output.hasPrefix("NODE"))
        }

        @Test func `a context keeps the members' authority when its fingerprint is the expected one`() async throws {
            let (sandbox, node) = try await place()
            let home = "\(sandbox.layout.directory)/trusting-home"
            defer { _ = Shell.run("rm -rf '\(home)'") }
            func run(_ line: String) -> Shell.Result {
                var variables = token(sandbox)
                variables["XDG_CONFIG_HOME"] = home
                return ClientProgram.run(line, on: node, of: sandbox, environment: variables)
            }
            let told = run("doctor security").output
            let named = told.split(separator: "security.api_authority: SHA-256 ").dropFirst().first
            let fingerprint = try #require(named?.prefix(95), "\(told)")
            let add = "context add safe --addr \(address(node).replacing("http://", with: "https://"))"
            // As programs of the released version do it: nobody is believed until they say whom.
            let unasked = run(add)
            #expect(unasked.status == 0 && unasked.errors.contains("--fingerprint"), "\(unasked)")
            #expect(run("peers --context safe").status == 5)
            #expect(run("context remove safe").status == 0)
            let agreed = run("\(add) --yes")
            #expect(agreed.status == 64 && agreed.errors.contains(fingerprint), "\(agreed)")
            let wrong = run("\(add) --fingerprint \(String(repeating: "0", count: 64))")
            #expect(wrong.status == 3 && wrong.errors.contains(fingerprint), "\(wrong)")
            #expect(run("context list -o name").output.isEmpty)
            let added = run("\(add) --fingerprint \(fingerprint)")
            #expect(added.status == 0, "\(added)")
            #expect(run(add).output.contains("already exists"))
            let peers = run("peers --context safe")
            #expect(peers.status == 0 && peers.output.hasPrefix("NODE"), "\(peers)")
            #expect(run("context remove safe").status == 0)
            #expect(Shell.run("ls '\(home)/pgbastion/authorities'").output.isEmpty)
        }

        @Test func `on a node, another member's https address needs neither CA nor token`() async throws {
            let (sandbox, node) = try await place()
            let line = "leader --addr https://127.0.0.1:\(sandbox.layout.nodes[1].apiPort)"
            try await sandbox.wait("an answer with the common CA", seconds: 30) {
                ClientProgram.run(line, on: node, of: sandbox).status == 0
            }
        }

        @Test func `names for the shell come from the real daemon within their limit`() async throws {
            let (sandbox, node) = try await place()
            let names = ClientProgram.run("__complete nodes switchover", on: node, of: sandbox, environment: ["XDG_CACHE_HOME": "/nowhere"])
            #expect(names.status == 0 && names.errors.isEmpty, "\(names)")
            #expect(names.output == "node1\nnode2\nnode3\n" || names.output.isEmpty, "\(names)")
        }

        private func place() async throws -> (Sandbox, SandboxNode) {
            let sandbox = try await SuiteCluster.required().sandbox()
            try await sandbox.settled()
            return (sandbox, sandbox.layout.nodes[0])
        }

        private func address(_ node: SandboxNode) -> String { "http://127.0.0.1:\(node.apiPort)" }
        private func token(_ sandbox: Sandbox) -> [String: String] { ["PGBASTION_TOKEN": sandbox.layout.token] }
    }
}
