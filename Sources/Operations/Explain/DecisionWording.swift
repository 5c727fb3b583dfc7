/// Shows a stored decision in the manual's terms.
///
/// - Safety: The stored sentences cannot change. Every member derives them from the log, and they are part of the audit log's hash chain
///   and of the state digest, which members of different versions compare.
enum DecisionWording {
    private static let phrases: [String: [(stored: String, shown: String)]] = [
        "primary.assigned": [
            (" is appointed with token", " is being promoted with fencing token"), ("nothing is lost", "no synchronous commit lost"),
        ],
        "primary.released": [("token ", "fencing token "), (" is given up ", " is released ")],
        "primary.promoted": [("token ", "the primary with fencing token "), (" serves on ", " accepts writes on ")],
        "primary.abandoned": [("the promotion of token ", "the promotion with fencing token "), (" is given up: ", " is abandoned: ")],
        "plan.added": [(" is planned for ", " is scheduled for ")],
        "cluster.founded": [(" is founded with ", " is bootstrapped with ")],
        "members.proven": [
            ("has proven the cluster's secret", "has authenticated with the cluster secret"),
            (": nobody is let in without it from now on", ", which is now required"),
        ],
        "members.upgraded": [
            ("runs a program that knows plans and tags by command", "supports scheduled operations and tags"),
            ("older ones stay out", "older versions are rejected"),
        ],
        "certificates.authority": [("an authority of its own", "its own CA"), ("a new authority", "a new CA")],
        "replication.encryption": [("members insist on it", "members require it")],
        "node.tagged": [(" says nothing of its part", " sets no tags")],
        "lock.released": [(" has no lock any more", " released its lock")],
        "lease.changed": [("leases last ", "lease duration is now ")],
        "lease.settled": [("expiry waits for ", "lease timeout is now ")],
    ]

    static func shown(_ stored: String, kind: String) -> String {
        phrases[kind, default: []].reduce(stored) { $0.replacing($1.stored, with: $1.shown, maxReplacements: 1) }
    }
}
