/// Notices that a client reads a logical slot with `pg_logical_slot_get_changes` or one of its three relatives (PX19).
struct SlotReadWatch {
    private var prefix: NameSearch = NameSearch(name: "_logical_slot_")
    private var suffix: NameSearch = NameSearch(name: "_changes")

    /// For the rest of the session, because the statement may have been prepared.
    var readsSlot: Bool { suffix.isFound }

    /// - Parameter piece: Of SQL text.
    mutating func note(piece: UnsafeRawBufferPointer, isLast: Bool) {
        var index: Int = 0
        prefix.advance(in: piece, index: &index)
        if prefix.isFound { suffix.advance(in: piece, index: &index) }
        if isLast { prefix.reset() }
    }
}
