import FoundationEssentials
import Testing

/// The source itself: who imports whom, sizes, and what nobody writes. Each failure gives file, line and replacement.
@Suite struct TidyTests {
    private var tree: SourceTree { SourceTree.shared }

    @Test func `the tree is found`() {
        #expect(tree.swiftFiles.count > 20)
        #expect(tree.file("Sources/ClusterModel/BastionError.swift") != nil)
        #expect(tree.file("Makefile") != nil)
    }

    @Test func `every file imports only what its layer may know`() {
        for file in tree.swiftFiles {
            guard let target = file.target else { continue }
            guard let allowed = LayerTable.allowed(in: target) else {
                report(file, 0, "target \"\(target)\" is not in LayerTable", "a row in the table")
                continue
            }
            for (number, module) in imports(of: file) where !allowed.contains(module) {
                report(
                    file, number, "\(target) imports \(module)", "one of: \(allowed.sorted().joined(separator: ", "))")
            }
        }
    }

    @Test func `nobody imports Foundation`() {
        for file in tree.swiftFiles {
            for (number, module) in imports(of: file) where module == "Foundation" {
                report(file, number, "imports Foundation", "FoundationEssentials: a smaller binary that starts faster")
            }
        }
    }

    @Test func `no adapter or interface imports an adapter`() {
        let adapters = Set(LayerTable.layers.filter { $0.value.level == 3 }.keys)
        for (target, layer) in LayerTable.layers where layer.level == 3 || layer.level == 4 {
            #expect(layer.modules.isDisjoint(with: adapters), "\(target) knows another adapter")
        }
    }

    @Test func `types stay small`() {
        for text in TypeSizes.violations(sizes: TypeSizes.measure(tree.swiftFiles), recorded: TypeSizes.recorded) {
            Issue.record("\(text)")
        }
    }

    @Test func `files stay short`() {
        for file in tree.swiftFiles where file.lineCount > 600 {
            report(file, 600, "has more than 600 lines", "two files; there are no exceptions from this limit")
        }
    }

    @Test(arguments: ForbiddenCall.all.map(\.name))
    func `nobody writes what is forbidden`(name: String) throws {
        let rule = try #require(ForbiddenCall.all.first { $0.name == name })
        let pattern = try Regex(rule.pattern)
        for file in tree.swiftFiles where rule.applies(to: file) && !Exceptions.allows(rule.name, in: file.path) {
            for (index, line) in file.code.enumerated() {
                guard line.contains(pattern), !(name == "print(" && line.contains("func print(")) else { continue }
                report(file, index + 1, "`\(rule.name)`", rule.instead)
            }
        }
    }

    @Test func `only the host layer reads proc`() {
        for file in tree.swiftFiles where file.target != nil && file.target != "Host" {
            // PostgreSQL is told this one path, and opens it itself.
            for (index, line) in file.lines.enumerated() where line.contains("\"/proc") && !line.contains("PG_OOM_ADJUST_FILE") {
                report(file, index + 1, "names a file of /proc", "`HostProcess` or `MountPoints`")
            }
        }
    }

    @Test func `nothing waits inside a tuple`() {
        for file in tree.swiftFiles {
            for line in WaitingTuples.lines(in: file.code) {
                report(file, line, "an `await` inside a tuple, or a task group of tuples", "a value bound before, a struct")
            }
        }
    }

    @Test func `everything that is declared is used`() {
        for place in DeadDeclarations.find(in: tree.swiftFiles) {
            guard let file = tree.file(place.file) else { continue }
            report(file, place.line, "`\(place.name)` is declared and never named again", "nothing: take it out")
        }
    }

    @Test func `every exception is still needed`() throws {
        for entry in Exceptions.list {
            let file = tree.file(entry.path)
            #expect(file != nil, "exception for a missing file: \(entry.path)")
            guard let file, let rule = ForbiddenCall.all.first(where: { $0.name == entry.rule }) else { continue }
            let pattern = try Regex(rule.pattern)
            #expect(file.code.contains { $0.contains(pattern) }, "needless exception: \(entry.rule) in \(entry.path)")
        }
    }

    @Test func `nothing is left for later`() throws {
        let pattern = try Regex(#"\b(TODO|FIXME|XXX)\b"#)
        for file in tree.swiftFiles + tree.otherFiles where !file.isTidyTest {
            for (index, line) in file.lines.enumerated() where line.contains(pattern) {
                report(file, index + 1, "a note for later", "the work itself, or an issue")
            }
        }
    }

    @Test func `no path of one machine is in the tree`() throws {
        let pattern = try Regex(#"(?:^|[^\w.$}/)~-])/(?:work|farm)/|/tmp/dev\b"#)
        for file in tree.swiftFiles + tree.otherFiles where !file.isTidyTest {
            for (index, line) in file.lines.enumerated() where line.contains(pattern) {
                report(file, index + 1, "a path of one machine", "a path relative to the package, or a temporary one")
            }
        }
    }

    @Test func `processes are ended by id, never by name`() throws {
        let pattern = try Regex(#"\b(pkill|killall)\b"#)
        for file in tree.swiftFiles + tree.otherFiles where !file.isTidyTest {
            for (index, line) in file.lines.enumerated() where line.contains(pattern) {
                report(file, index + 1, "ends processes by name", "kill by the id of what was started")
            }
        }
    }

    @Test func `links of the documentation lead somewhere`() throws {
        let references = References(tree)
        let pattern = try Regex(#"\]\(([^)#:\s]*)(?:#([^)]*))?\)"#, as: (Substring, Substring, Substring?).self)
        for file in tree.otherFiles where file.path.hasSuffix(".md") {
            let folder = file.path.split(separator: "/").dropLast().map(String.init)
            for (index, line) in file.lines.enumerated() where line.utf8.contains(UInt8(ascii: "]")) {
                for match in line.matches(of: pattern) where !(match.output.1.isEmpty && match.output.2 == nil) {
                    let page = match.output.1.isEmpty ? file.path : SourceTree.resolve(match.output.1, in: folder)
                    check(page, match.output.2, references, file, index + 1)
                }
            }
        }
    }

    @Test func `every rule that is named is one that explain knows`() {
        let references = References(tree)
        for file in tree.swiftFiles + tree.otherFiles where !file.isTidyTest {
            for (index, line) in file.lines.enumerated() {
                for id in references.unknownRules(in: line) {
                    report(
                        file, index + 1, "names \(id), which `explain --rule` does not know",
                        "one of \(references.neighbours(of: id)), a line for it in Sources/Operations/Explain/RuleTexts+*.swift, or words")
                }
            }
        }
    }

    @Test func `pages and headings that a text names exist`() throws {
        let references = References(tree)
        // In comments any page, elsewhere only what is clearly one of ours.
        let pattern = try Regex(#"([\w./+-]*\w\.md)\b(?:#([\w-]+))?"#, as: (Substring, Substring, Substring?).self)
        for file in tree.swiftFiles + tree.otherFiles where !file.isTidyTest {
            for (index, line) in file.lines.enumerated() where line.contains(".md") {
                let comment = file.path.hasSuffix(".swift") ? Self.comment(in: line) : nil
                // Source: a page of somebody else.
                guard comment?.contains("- Source:") != true else { continue }
                for match in (comment ?? line[...]).matches(of: pattern) where comment != nil || match.output.1.hasPrefix("docs/") {
                    check(String(match.output.1), match.output.2, references, file, index + 1)
                }
            }
        }
    }

    @Test func `decisions that a text names exist`() throws {
        let pattern = try Regex(#"[Dd]ecision (0\d{3})\b"#, as: (Substring, Substring).self)
        let known = Set(tree.otherFiles.filter { $0.path.hasPrefix("docs/decisions/") }.map { $0.path.dropFirst(15).prefix(4) })
        for file in tree.swiftFiles + tree.otherFiles where !file.isTidyTest {
            for (index, line) in file.lines.enumerated() where line.contains("ecision 0") {
                for match in line.matches(of: pattern) where !known.contains(match.output.1) {
                    report(file, index + 1, "names decision \(match.output.1), which does not exist", "a record in docs/decisions")
                }
            }
        }
    }

    @Test func `comments name no section of a text that is not here`() throws {
        let section = try Regex(#"\b[Ss]ections? \d|\([1-9]\d?\.\d{1,2}[),]|^//+ [1-9]\d?\.\d{1,2}:"#)
        let published = try Regex(#"(?i)thesis|paper|RFC|manual|FIPS|WHATWG"#)
        for file in tree.swiftFiles where !file.isTidyTest {
            var block = ""
            for (index, line) in file.lines.enumerated() {
                guard let comment = Self.comment(in: line) else {
                    block = ""
                    continue
                }
                block += comment
                guard comment.utf8.contains(where: { $0 >= 48 && $0 <= 57 }), comment.contains(section), !block.contains(published) else {
                    continue
                }
                report(file, index + 1, "names a section by its number", "the id of a rule, `docs/PAGE.md#heading`, or words")
            }
        }
    }

    // MARK: helpers

    private func check(_ page: String, _ anchor: Substring?, _ references: References, _ file: SourceFile, _ line: Int) {
        guard tree.exists(page) else {
            return report(file, line, "names \(page), which does not exist", "the path of a page from the root, or words")
        }
        guard let anchor, !references.hasHeading(String(anchor), on: page) else { return }
        report(file, line, "names the heading #\(anchor) of \(page), which does not exist", "one of its headings")
    }

    /// From `//` on, where that begins a comment.
    private static func comment(in line: String) -> Substring? {
        guard let start = line.firstRange(of: "//") else { return nil }
        let before = line[..<start.lowerBound]
        return before.last.map { $0 == " " } ?? true ? line[start.lowerBound...] : nil
    }

    private func report(_ file: SourceFile, _ line: Int, _ what: String, _ instead: String) {
        Issue.record("\(file.path):\(line): \(what); instead: \(instead)")
    }

    /// Line number and module of each import, also of `@testable import` and `import struct M.T`.
    private func imports(of file: SourceFile) -> [(Int, String)] {
        let kinds = ["struct", "class", "enum", "protocol", "func", "typealias", "var", "let", "actor"]
        return file.code.enumerated().compactMap { index, line in
            let words = line.split(separator: " ").map(String.init)
            guard let position = words.firstIndex(of: "import"), words[..<position].allSatisfy(isImportPrefix) else {
                return nil
            }
            let name = words[(position + 1)...].first { !kinds.contains($0) }
            return name.map { (index + 1, String($0.prefix { $0 != "." })) }
        }
    }

    private func isImportPrefix(_ word: String) -> Bool {
        word.hasPrefix("@") || ["public", "package", "internal", "private", "fileprivate"].contains(word)
    }
}
