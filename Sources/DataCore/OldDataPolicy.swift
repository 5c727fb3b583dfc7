/// A replaced data directory in quarantine. Times are seconds since 1970.
package struct OldData: Sendable, Hashable {
    package let path: String
    package let replacedAt: Int64
    /// Set by `node reinit --keep-old`.
    package let keepUntil: Int64?

    package init(path: String, replacedAt: Int64, keepUntil: Int64?) {
        self.path = path
        self.replacedAt = replacedAt
        self.keepUntil = keepUntil
    }
}

/// D49: decides when replaced data directories are deleted. Nothing overrides a retention period that the operator asked for.
package struct OldDataPolicy: Sendable {
    private let now: Int64

    package init(now: Int64) { self.now = now }

    package func isRetained(_ data: OldData) -> Bool { data.keepUntil.map { now < $0 } ?? false }

    /// nil: it is kept.
    package func deletionReason(for data: OldData, defaultRetentionDays days: Int, isDiskLow: Bool) -> String? {
        if isRetained(data) { return nil }
        if data.keepUntil != nil { return "its --keep-old period has ended" }
        if now - data.replacedAt > Int64(days) * 86_400 { return "it is older than \(days) days" }
        return isDiskLow ? "the disk is nearly full" : nil
    }
}
