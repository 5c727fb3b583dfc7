import Glibc
import Testing

extension ScenarioTests {
    /// `sandbox start` and `sandbox stop` as somebody types them.
    @Suite(.serialized) struct SandboxCommands {
        private func inFolder(_ name: String, _ body: (String) throws -> Void) throws {
            let folder = "/tmp/pgbastion-test-\(getpid())-\(name)"
            try hold(Shell.run("mkdir '\(folder)'").status == 0, "no folder")
            defer { _ = Shell.run("'\(ProgramUnderTest.copy)' sandbox stop --dir '\(folder)/box'; rm -rf '\(folder)'") }
            try body(folder)
        }

        @Test func `the printed login works, and stop removes only what start made`() throws {
            try inFolder("login") { folder in
                let start = "cd '\(folder)' && '\(ProgramUnderTest.copy)' sandbox start --nodes 1 --dir box --detach"
                let started = Shell.run(start, limit: .seconds(120))
                try hold(started.status == 0, "\(started)")
                let login = try #require(started.output.split(separator: "\n").first { $0.contains("psql ") }, "\(started)")
                let answer = Shell.run("\(login) -XAtqc 'CREATE TABLE mine (i int)' -c 'SELECT 42'")
                try hold(answer.output == "42\n", "\(answer)")
                try hold(Shell.run("echo keep > '\(folder)/box/mine.txt'").status == 0, "the file")
                let stopped = Shell.run("cd '\(folder)' && '\(ProgramUnderTest.copy)' sandbox stop --dir box")
                try hold(stopped.status == 0 && stopped.output.contains("mine.txt"), "\(stopped)")
                try hold(Shell.run("ls -A '\(folder)/box'").output == "mine.txt\n", "what is left")
            }
        }

        @Test(arguments: ["adding node2", "Ctrl-C stops"]) func `stop ends a start in the foreground`(after line: String) throws {
            try inFolder("foreground") { folder in
                let sandbox = "'\(ProgramUnderTest.copy)' sandbox"
                let script = """
                    cd '\(folder)'; \(sandbox) start --nodes 2 --dir box >log 2>&1 & start=$!
                    timeout 100 sh -c "until grep -qs '\(line)' log; do sleep 0.1; done"
                    \(sandbox) stop --dir box; wait $start; cat log
                    """
                let result = Shell.run(script, limit: .seconds(180))
                try hold(result.output.contains("was removed by `pgbastion sandbox stop`"), "\(result)")
            }
        }

        @Test func `while the cluster is paused a start does not wait for a server that nobody starts`() throws {
            try inFolder("paused") { folder in
                let start = "'\(ProgramUnderTest.copy)' sandbox start --nodes 2 --dir '\(folder)/box' --detach"
                try hold(Shell.run(start, limit: .seconds(120)).status == 0, "the first start")
                let configuration = "--config '\(folder)/box/node1/pgbastion.yaml'"
                // What is proposed next is possible at once: a switchover needs a replica that is admitted.
                let nodes = Shell.run("'\(ProgramUnderTest.copy)' status -o json \(configuration)").output
                try hold(nodes.contains("\"standing\":\"ready\"") && !nodes.contains("\"standing\":\"joining\""), nodes)
                try hold(Shell.run("'\(ProgramUnderTest.copy)' pause \(configuration)").status == 0, "pause")
                try hold(Shell.run("'\(ProgramUnderTest.copy)' sandbox kill node2 --dir '\(folder)/box'").status == 0, "kill")
                let asked = Shell.run("'\(ProgramUnderTest.copy)' status --config '\(folder)/box/node2/pgbastion.yaml' 2>&1")
                try hold(
                    asked.status == 5 && asked.output.contains("export PGBASTION_CONFIG=\(folder)/box/node1/pgbastion.yaml"), "\(asked)")
                let again = Shell.run("\(start) 2>&1", limit: .seconds(60))
                try hold(again.status == 0 && again.output.contains("the cluster is paused"), "\(again)")
            }
        }

        @Test func `a start in the foreground ends when another terminal stops the sandbox`() throws {
            try inFolder("foreground") { folder in
                let sandbox = "cd '\(folder)' && '\(ProgramUnderTest.copy)' sandbox"
                let stop = "until grep -qs Ctrl-C '\(folder)/log'; do sleep 0.1; done; \(sandbox) stop --dir box"
                let ended = Shell.run("(\(stop)) & \(sandbox) start --nodes 1 --dir box >log 2>&1 && wait && cat log", limit: .seconds(90))
                try hold(ended.status == 0 && ended.output.contains("was removed by"), "\(ended)")
            }
        }

        /// The repetition is what `timeout` sends to its process group.
        @Test(arguments: ["", "; sleep 0.02; kill -INT $$"])
        func `Ctrl-C while the sandbox starts leaves no process`(repetition: String) throws {
            try inFolder("interrupt") { folder in
                let signal = "until [ -e '\(folder)/box/node3/daemon.pid' ]; do sleep 0.05; done; kill -INT $$\(repetition)"
                let start = "(\(signal)) & exec '\(ProgramUnderTest.copy)' sandbox start --dir '\(folder)/box'"
                let stopped = Shell.run(start, limit: .seconds(90))
                try hold(stopped.status == 130 || stopped.status == 0, "\(stopped)")
                let left = Shell.run("pgrep -af '^[^ ]*(pgbastion|postgres|initdb) .*\(folder)/box'")
                try hold(left.output.isEmpty, left.output)
            }
        }
    }
}
