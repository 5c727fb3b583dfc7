extension ManagedSettings {
    /// AG26: whether PostgreSQL's slot synchronization runs. A server with `awaitedSlots` is a primary or a cascading replica, and neither
    /// can use it: it needs a primary as its upstream.
    package var synchronizesFailoverSlots: Bool { upstream != nil && awaitedSlots == nil }

    /// The server streams WAL, or restores it from the archive.
    package var receivesWAL: Bool { upstream != nil || usesArchive == true }
}
