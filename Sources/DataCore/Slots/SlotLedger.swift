/// AG26: which logical slots of this server are copies, and whether each is ready for a promotion. It survives a restart of the daemon.
package struct SlotLedger: Sendable, Hashable {
    /// A slot without an entry is not known to be a copy, and is not dropped on the ledger's account.
    package var isReady: [String: Bool]
    /// The primary's timeline when readiness was last checked.
    package var timeline: UInt32?

    package init(isReady: [String: Bool] = [:]) { self.isReady = isReady }

    /// For a primary that restarts as a standby without a source of WAL, to be promoted again. Its own promotion outdates no slot, but
    /// that promotion may fail, and the control file then no longer shows that the server was a primary.
    package init(slotsOfFormerPrimary names: [String]) { isReady = Dictionary(names.map { ($0, true) }) { first, _ in first } }

    /// `timeline` must be set before the server receives WAL of another primary.
    package var lacksTimeline: Bool { timeline == nil && isReady.values.contains(true) }

    /// The copies that must not survive a promotion. That is all of them once WAL of a later timeline is here: its primary may have
    /// vacuumed catalog rows that they need before this replica's feedback reached it, which PostgreSQL 14 and 15 do not notice.
    package func unready(walTimeline: UInt32) -> [String] {
        isReady.filter { isOutdated(walTimeline: walTimeline) || !$0.value }.keys.sorted()
    }

    package func isOutdated(walTimeline: UInt32) -> Bool { timeline.map { $0 < walTimeline } ?? false }

    /// One line per copy: its name, then `ready` or `unready`. The last line is `on timeline N`.
    package var text: String {
        let copies: String = isReady.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value ? "ready" : "unready")\n" }.joined()
        return copies + (timeline.map { "on timeline \($0)\n" } ?? "")
    }
}

extension SlotLedger {
    package init(text: String) {
        self.init()
        for line in text.split(separator: "\n") {
            let words: [Substring] = line.split(separator: " ")
            if words.count == 2 { isReady[String(words[0])] = words[1] == "ready" }
            if words.count == 3 { timeline = UInt32(words[2]) }
        }
    }
}
