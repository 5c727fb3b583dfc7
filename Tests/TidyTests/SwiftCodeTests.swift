import Testing

/// The rules look at code only: this is what makes that true.
@Suite struct SwiftCodeTests {
    @Test func `comments and texts become blanks, interpolations stay`() {
        let source = ##"""
            let a = "x! \(b["k"]!) y" // c!
            /* d! /* e! */ f! */ let g = h!
            func `a! b`() { i("""
              j!
              """) }
            let k = #"l! \(m!) \#(n!)"#
            """##
        let code = SwiftCode.withoutTexts(source)
        #expect(code[0] == #"let a = "   \(b[" "]!)  "      "#)
        #expect(code[1].hasSuffix("let g = h!"))
        #expect(!code[1].contains("d!"))
        #expect(code[2] == "func       () { i(\"\"\"")
        #expect(!code[3].contains("!"))
        #expect(code[5].contains("n!") && !code[5].contains("m!"))
    }

    @Test func `an escaped quote does not end a text`() {
        #expect(SwiftCode.withoutTexts(#"a("\"x!\\") ; b!"#)[0].hasSuffix(") ; b!"))
        #expect(!SwiftCode.withoutTexts(#"a("\"x!\\")"#)[0].contains("x"))
    }

    @Test func `each rule catches what it names and nothing near it`() throws {
        let samples: [String: (caught: [String], fine: [String])] = [
            "try?": (["let a = try? b()"], ["let a = try b()"]),
            "try!": (["try! b()"], ["try b()"]),
            "as!": (["a as! B"], ["a as? B", "has != b"]),
            "force unwrap": (["a!", "f()!.x", "a[0]!", "x: Int!", "\"\"!"], ["a != b", "!a", "if !(a)"]),
            "print(": (["print(1)", "  print(x)"], ["terminal.print(x)", "fingerprint(x)"]),
            "Date()": (["Date()"], ["Date(timeIntervalSince1970: 0)", "myDate()"]),
            "unseeded randomness": (["Int.random(in: 0..<1)"], ["Int.random(in: 0..<1, using: &generator)"]),
            "recursive deletion": (["try FileManager.default.removeItem(atPath: p)"], ["list.removeAll()"]),
            "rmdir": (["entry.deleteEmptyDirectory()", "root.deleteEntry(at: p, isDirectory: true)"], ["entry.delete()"]),
            "direct file call": (
                ["Glibc.rmdir(path)", "unlinkat(d, name, AT_REMOVEDIR)", "open(p, O_RDONLY)", "access(p, R_OK)", "rename(a, b)"],
                ["store.rename(a, to: b)", "func rename(_ name: String)", "lookup.open(found: f)"]
            ),
            "direct process call": (["kill(pid, 9)", "Glibc.fork()", "popen(c, m)"], ["func kill(_ node: Node)", "sandbox.kill(node)"]),
            "function in a Mutex": (
                ["Mutex<(@Sendable (A) throws(B) -> Void)?>(nil)", "a: Mutex<@Sendable () -> Int>", "Mutex<(f: @Sendable () -> A, b: B)>"],
                ["Mutex<[@Sendable () -> Void]>([])", "Mutex<Reader?>(nil)"]
            ),
            "Task.sleep in tests": (["try await Task.sleep(for: d)"], ["Task.yield()"]),
        ]
        for rule in ForbiddenCall.all {
            let pattern = try Regex(rule.pattern)
            let sample = try #require(samples[rule.name])
            for line in sample.caught { #expect(line.contains(pattern), "\(rule.name) misses \(line)") }
            for line in sample.fine { #expect(!line.contains(pattern), "\(rule.name) catches \(line)") }
        }
    }
}
