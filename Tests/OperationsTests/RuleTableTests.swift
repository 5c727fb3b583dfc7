import ClusterModel
import FoundationEssentials
import Operations
import Testing

/// D69: every rule that a decision may name has a line in the table, and docs/protocol.md tells it.
@Suite struct RuleTableTests {
    private static let package: String = {
        let parts = "\(#filePath)".split(separator: "/").dropLast(3)
        return "/" + parts.joined(separator: "/")
    }()

    @Test func `the table knows every rule of the protocol, once`() {
        let ids = RuleTable.all.map(\.id)
        #expect(Set(ids).count == ids.count)
        let families: [(String, Int)] = [
            ("PR", 8), ("AS", 6), ("RA", 22), ("ST", 11), ("CS", 8), ("LE", 12), ("GU", 5), ("DE", 11), ("SE", 11), ("SW", 6),
            ("AG", 23), ("PX", 10), ("VI", 4), ("D", 69),
        ]
        for (prefix, count) in families {
            for number in 1...count { #expect(RuleTable.rule("\(prefix)\(number)") != nil, "\(prefix)\(number)") }
        }
        #expect(RuleTable.all.allSatisfy { !$0.text.isEmpty && !$0.text.hasSuffix(".") })
    }

    @Test func `every rule and check that the decisions name is in the table`() throws {
        var missing: Set<String> = []
        for folder in ["FailoverCore", "NodeCore"] {
            for text in try sources(below: "\(Self.package)/Sources/\(folder)") {
                for id in RuleMention.ids(in: text) where RuleTable.rule(id) == nil { missing.insert(id) }
            }
        }
        #expect(missing.isEmpty, "\(missing.sorted())")
    }

    private func sources(below directory: String) throws -> [String] {
        var texts: [String] = []
        for name in try FileManager.default.contentsOfDirectory(atPath: directory) {
            let path = directory + "/" + name
            if name.hasSuffix(".swift") {
                texts.append(String(decoding: try Data(contentsOf: URL(filePath: path)), as: UTF8.self))
            } else {
                texts += try sources(below: path)
            }
        }
        return texts
    }

    @Test func `docs protocol.md tells every rule of the protocol, once`() throws {
        let text = String(decoding: try Data(contentsOf: URL(filePath: "\(Self.package)/docs/protocol.md")), as: UTF8.self)
        // The assumptions are in docs/guarantees.md, the checks have no number.
        for id in RuleTable.decisive.map(\.id) where !id.hasPrefix("AS") && id.last?.isNumber == true {
            #expect(text.split(separator: "**\(id)**", omittingEmptySubsequences: false).count == 2, "\(id)")
        }
    }
}
