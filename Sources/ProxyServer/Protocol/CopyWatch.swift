/// Finds the Sync messages that the server ignores, because they reach it during a COPY FROM STDIN. The client may send the end of its
/// data before the server has announced the COPY, and such an end without a COPY is ignored in turn.
struct CopyWatch {
    struct Ignored {
        var syncs: Int = 0
        /// The COPY came by Execute, and no Sync has followed its data.
        var reopensRequest: Bool = false
    }

    private var isExtended: Bool = false
    /// Since the last Query or Execute.
    private var syncs: Int = 0
    private var isCopying: Bool = false
    /// For each end of data that the server has not begun a COPY for yet.
    private var early: [Ignored] = []

    /// Limit: stray ends are forgotten whenever the session is idle.
    private static let earlyLimit: Int = 64

    mutating func noteCommand(isExtended: Bool) {
        if !isCopying { (self.isExtended, syncs) = (isExtended, 0) }
        closeRequests()
    }

    mutating func noteSync() {
        syncs += 1
        closeRequests()
    }

    private mutating func closeRequests() { for index in early.indices { early[index].reopensRequest = false } }

    mutating func noteStart() -> Ignored {
        isCopying = early.isEmpty
        return early.isEmpty ? Ignored() : early.removeFirst()
    }

    mutating func noteEnd() -> Ignored {
        let ignored: Ignored = Ignored(syncs: exchange(&syncs, with: 0), reopensRequest: isExtended)
        if exchange(&isCopying, with: false) { return ignored }
        if early.count < Self.earlyLimit { early.append(ignored) }
        return Ignored()
    }

    mutating func noteError() -> Ignored { isCopying ? noteEnd() : Ignored() }
}
