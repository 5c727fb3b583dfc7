/// AG26: which logical slots of this server are copies, and whether each is ready for a promotion. It survives a restart of the daemon.
package struct SlotLedger: Sendable, Hashable {
    /// A slot without an entry is not known to be a copy, and is not dropped on the ledger's account.
    package var isReady: [String: Bool]

    package init(isReady: [String: Bool] = [:]) { self.isReady = isReady }

    package var unready: [String] { isReady.filter { !$0.value }.keys.sorted() }

    /// One line per copy: its name, then `ready` or `unready`.
    package var text: String { isReady.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value ? "ready" : "unready")\n" }.joined() }
}

extension SlotLedger {
    package init(text: String) {
        self.init()
        for line in text.split(separator: "\n") {
            let words: [Substring] = line.split(separator: " ")
            if words.count == 2 { isReady[String(words[0])] = words[1] == "ready" }
        }
    }
}
