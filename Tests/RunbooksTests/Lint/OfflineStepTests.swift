import Testing

@testable import Runbooks

/// Steps that are carried out on this machine.
struct OfflineStepTests {
    @Test(arguments: [
        "archive: latest, dir: /srv, node: node1",
        "archive: latest, as_new_node: true, assume_dead: true, override: [unsealed]",
    ])
    func `a restore takes the parameters of the command`(arguments: String) {
        let text = LintSupport.text(steps: "  - { id: a, run: restore.bootstrap, with: { \(arguments) } }\n")
        let before = LintSupport.lint(LintSupport.text(steps: "  - { id: a, run: restore.bootstrap }\n")).map(\.rule)
        #expect(LintSupport.lint(text).map(\.rule) == before)
    }

    @Test func `what a step gives has the names of version 1`() {
        let names = ["archive", "cluster_id", "epoch", "node", "moved_to", "voters", "paused"]
        let given = OperationVocabulary.standard.entry(named: "restore.bootstrap")?.outputs.fields?.map(\.name)
        for name in names { #expect(given?.contains(name) == true, "\(name)") }
    }
}
