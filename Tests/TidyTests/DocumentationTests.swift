import FoundationEssentials
import Testing

/// Pages that say the same as the source, and are found.
@Suite struct DocumentationTests {
    private var tree: SourceTree { SourceTree.shared }

    @Test func `the picture of the architecture shows every target in its layer`() throws {
        let page = try #require(tree.file("docs/architecture.md"))
        var shown: [String: Int] = [:]
        var level = 0
        for line in page.lines.drop(while: { !$0.hasPrefix("L8") }).prefix(while: { $0 != "```" }) {
            if line.hasPrefix("L"), let digit = line.dropFirst().first?.wholeNumberValue { level = digit }
            for word in line.split(separator: " ") where LayerTable.layers[String(word)] != nil { shown[String(word)] = level }
        }
        #expect(shown == LayerTable.layers.mapValues(\.level))
    }

    @Test func `the table of the architecture names every target once`() throws {
        let page = try #require(tree.file("docs/architecture.md"))
        let rows = page.lines.filter { $0.hasPrefix("| `") }.map { $0.split(separator: "|")[0] }
        let named = rows.flatMap { $0.split(separator: "`").map(String.init).filter { $0.first?.isLetter == true } }
        let targets = try FileManager.default.contentsOfDirectory(atPath: tree.root + "/Sources")
        #expect(named.sorted() == targets.sorted())
    }

    /// A page that nobody links to is not read.
    @Test func `every page is reachable from the README`() throws {
        let link = try Regex(#"\]\(([^)#:\s]+)"#, as: (Substring, Substring).self)
        let pages = Dictionary(uniqueKeysWithValues: tree.otherFiles.filter { $0.path.hasSuffix(".md") }.map { ($0.path, $0) })
        var reached: Set<String> = ["README.md"]
        var waiting = ["README.md"]
        while let path = waiting.popLast() {
            let folder = path.split(separator: "/").dropLast().map(String.init)
            for line in pages[path]?.lines ?? [] {
                for match in line.matches(of: link) {
                    let target = SourceTree.resolve(match.output.1, in: folder)
                    if pages[target] != nil, reached.insert(target).inserted { waiting.append(target) }
                }
            }
        }
        let lost = pages.keys.filter { $0.hasPrefix("docs/") && !reached.contains($0) }
        #expect(lost.isEmpty, "nothing leads to \(lost.sorted())")
    }
}
