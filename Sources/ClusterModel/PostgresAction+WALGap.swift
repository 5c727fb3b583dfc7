extension PostgresAction {
    /// Each successful `leaveGap` advances the end of WAL by at least this much, whatever the segment size.
    package static let walGapStepBytes: UInt64 = 32 << 20
}
