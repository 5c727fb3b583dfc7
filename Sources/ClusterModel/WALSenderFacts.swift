/// The process behind a row of `pg_stat_replication`.
package struct WALSenderFacts: Sendable, Codable, Hashable {
    package var pid: Int32
    package var slot: String?
    package var isLogical: Bool

    package init(pid: Int32, slot: String? = nil, isLogical: Bool = false) {
        self.pid = pid
        self.slot = slot
        self.isLogical = isLogical
    }
}
