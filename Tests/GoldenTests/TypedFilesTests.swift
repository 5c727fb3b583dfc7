import FoundationEssentials
import Glibc
import Testing

/// Files and lines as people give them to the built program.
@Suite(.enabled(if: Program.path != nil, "the program is built by `swift build`")) struct TypedFilesTests {
    private static let mark = "\u{FEFF}"
    private static let configuration = """
        node: {name: node1, address: 127.0.0.1}
        api: {auth_token: a-long-random-text}
        """

    /// Runs the program in a folder of its own with these files in it.
    private func run(_ line: String, files: [String: String] = [:], _ body: (Shell.Outcome, String) throws -> Void) throws {
        let folder = try Scratch.folder()
        defer { Scratch.remove(folder) }
        for (name, text) in files { try Data(text.utf8).write(to: URL(filePath: "\(folder)/\(name)")) }
        let outcome = try Shell.run(
            [Program.path ?? "pgbastion"] + line.split(separator: " ").map(String.init),
            environment: ["PATH": "/usr/bin:/bin", "HOME": folder], folder: folder)
        try body(outcome, folder)
    }

    @Test func `a sandbox is not made where files are`() throws {
        try run("sandbox start --dir . --detach", files: ["precious.txt": "keep"]) { outcome, folder in
            #expect(outcome.status == 3 && outcome.errors.contains("is not empty and holds no sandbox"), "\(outcome)")
            let names = try FileManager.default.contentsOfDirectory(atPath: folder)
            #expect(names == ["precious.txt"])
            var status = stat()
            #expect(stat(folder, &status) == 0 && status.st_uid == getuid(), "the directory was given away")
        }
    }

    @Test func `a relative directory is made where the person stands`() throws {
        try run("alerts export --dir rules/new") { outcome, folder in
            #expect(outcome.status == 0 && access(folder + "/rules/new", F_OK) == 0, "\(outcome)")
        }
        try run("config init --node node1 --address 127.0.0.1 --bootstrap --out new/node1.yaml") { outcome, folder in
            #expect(outcome.status == 0 && access(folder + "/new/node1.yaml", F_OK) == 0, "\(outcome)")
            #expect(access(folder + "/new/api-token", F_OK) == 0 && outcome.output.contains("-c \(folder)/new/node1.yaml"), "\(outcome)")
        }
    }

    @Test func `a byte-order mark is passed over`() throws {
        try run("config validate c.yaml", files: ["c.yaml": Self.mark + Self.configuration]) { outcome, _ in
            #expect(outcome.status == 0, "\(outcome)")
        }
        let runbook = "apiVersion: nothing\n"
        try run("runbook lint r.yaml", files: ["r.yaml": Self.mark + runbook]) { outcome, _ in
            #expect(!outcome.output.contains("document start"), "\(outcome)")
        }
        try run("state diff builtin:healthy-3 s.json", files: ["s.json": Self.mark + "{}"]) { outcome, _ in
            #expect(outcome.errors.contains("is not a state document"), "\(outcome)")
        }
    }

    @Test func `the runbooks of a folder are checked together with their tests`() throws {
        let files = ["a.yaml": "apiVersion: nothing\n", "b.test.yaml": "apiVersion: nothing\n", "notes.txt": "x"]
        try run("runbook lint . -o json", files: files) { outcome, _ in
            #expect(outcome.status == 65 && outcome.output.contains("\"files\":2"), "\(outcome)")
            #expect(outcome.output.contains("./a.yaml") && outcome.output.contains("./b.test.yaml"), "\(outcome)")
        }
        try run("runbook lint .", files: ["notes.txt": "x"]) { outcome, _ in
            #expect(outcome.status != 0 && outcome.errors.contains("there is no runbook in \".\""), "\(outcome)")
        }
    }

    @Test func `text of an old terminal is refused before it is kept broken`() throws {
        let folder = try Scratch.folder()
        defer { Scratch.remove(folder) }
        // The shell makes the byte, since a Swift text cannot hold it. Nobody listens on that socket.
        func pause(_ reason: String) throws -> Shell.Outcome {
            let line = "exec '\(Program.path ?? "pgbastion")' pause \(reason) --addr unix://\(folder)/none.sock"
            return try Shell.run(["/bin/sh", "-c", line], environment: ["PATH": "/usr/bin:/bin", "HOME": folder])
        }
        for reason in ["--reason \"$(printf 'gr\\374n')\"", "\"--reason=$(printf 'gr\\374n')\""] {
            let outcome = try pause(reason)
            #expect(outcome.status == 64 && outcome.errors.contains("the text of --reason is not UTF-8"), "\(outcome)")
        }
        let outcome = try pause("--reason grün")
        #expect(outcome.status == 5, "\(outcome)")
    }

    @Test(arguments: [("[{\"duration\": \"5m\"}]", "p.json holds an array"), ("{", "p.json: malformed JSON")])
    func `a file of parameters that gives none is refused by its name`(text: String, expected: String) throws {
        let folder = #filePath.split(separator: "/").dropLast(3).reduce(into: "") { $0 += "/" + $1 } + "/runbooks"
        let line = "runbook plan maintenance-window --dir \(folder) --state builtin:healthy-3 --params-file p.json"
        try run(line, files: ["p.json": text]) { outcome, _ in
            #expect(outcome.status == 64 && outcome.errors.contains(expected), "\(outcome)")
        }
    }

    @Test func `what cannot be a state document is not read to its end`() throws {
        let large = "[" + String(repeating: " ", count: 9 << 20) + "]"
        try run("state diff builtin:healthy-3 large.json", files: ["large.json": large]) { outcome, _ in
            #expect(outcome.status == 65 && outcome.errors.contains("more than 8 MiB"), "\(outcome.errors)")
        }
    }

    @Test func `a usage error comes with its hint`() throws {
        try run("status --addr 127.0.0.1:1") { outcome, _ in
            #expect(outcome.status == 64 && outcome.errors.contains("Hint: write unix:///PATH"), "\(outcome)")
        }
    }

    @Test func `a server at another port than the configuration says is named before the first start`() throws {
        let folder = try Scratch.folder()
        defer { Scratch.remove(folder) }
        let text = """
            node: {name: node1, address: 127.0.0.1}
            api: {auth_token: a-long-random-text}
            postgresql: {bin_dir: \(folder), data_dir: \(folder), port: 5999}
            """
        try Data(text.utf8).write(to: URL(filePath: folder + "/c.yaml"))
        // The name of a process is what a server is known by; its port is in the fourth line.
        let script = """
            cp "$(command -v sleep)" ./postgres; ./postgres 60 & server=$!
            printf '%s\\n' "$server" "$PWD" 1 46215 > postmaster.pid
            "\(Program.path ?? "pgbastion")" doctor --pre config -c c.yaml; kill "$server"
            """
        let outcome = try Shell.run(["sh", "-c", script], environment: ["PATH": "/usr/bin:/bin"], folder: folder)
        #expect(outcome.output.contains("uses port 46215, and postgresql.port is 5999"), "\(outcome)")
    }

    @Test func `a context finds its token from every directory`() throws {
        try run("context add a --addr http://127.0.0.1:1 --token-file token") { outcome, folder in
            let saved = String(
                decoding: FileManager.default.contents(atPath: "\(folder)/.config/pgbastion/contexts.yaml") ?? Data(), as: UTF8.self)
            #expect(outcome.status == 0 && saved.contains("\(folder)/token"), "\(outcome) \(saved)")
        }
    }
}
