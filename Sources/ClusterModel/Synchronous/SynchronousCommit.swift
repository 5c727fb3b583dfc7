/// The setting `synchronous_commit`, with which a commit can be acknowledged before a replica has flushed it.
package enum SynchronousCommit {
    package static let name: String = "synchronous_commit"

    /// - Source: PostgreSQL reads this enum in any case, and `false`, `no` and `0` as `off`.
    package static func bypassesWait(value: String?) -> Bool {
        ["off", "false", "no", "0", "local", "remote_write"].contains(value?.lowercased() ?? "on")
    }

    package static func danger(of value: String) -> String { "with \(name) = \(value), a failover can lose acknowledged commits" }
}
