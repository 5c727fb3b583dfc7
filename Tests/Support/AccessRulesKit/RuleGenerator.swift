import AccessRules
import ClusterModel
import RaftCore

/// Draws `pg_hba.conf` files and logins from a small vocabulary, so that rules overlap often.
package struct RuleGenerator {
    package static let users: [String] = ["alice", "bob", "staff", "all"]
    package static let databases: [String] = ["shop", "alice", "staff", "replication"]

    package var types: [String] = ["host", "host", "hostssl", "hostnossl", "hostnogssenc"]
    package var methods: [String] = ["trust", "reject", "md5", "password", "scram-sha-256"]
    private let addresses: [String]
    private var random: SeededGenerator

    package init(seed: UInt64, addresses: [String]) {
        random = SeededGenerator(seed: seed)
        self.addresses = addresses
    }

    package mutating func pick(_ choices: [String]) -> String { choices[random.draw(0...choices.count - 1)] }

    package mutating func file() -> String {
        (0..<random.draw(1...7)).map { _ in
            let database: String = pick([
                "all", "all", "shop", "sameuser", "samerole", "replication", "\"replication\"", "shop,staff", "all, replication",
            ])
            let user: String = pick(["all", "all", "alice", "bob,alice", "+staff", "\"all\"", "\"+staff\"", "b\"o\"b"])
            let fields: [String] = [pick(types), database, user, pick(addresses), pick(methods)]
            return fields.map { $0 + pick([" ", " ", "\t", " \\\n "]) }.joined() + pick(["\n", "\r\n", "# host all all all trust\n"])
        }.joined()
    }

    /// Every combination of role and database, and physical replication. `alice` is a member of `staff`.
    package static func attempts(from address: IPHost, isEncrypted: Bool) -> [LoginAttempt] {
        users.flatMap { user in
            (databases + [""]).map { database in
                var attempt: LoginAttempt = LoginAttempt(
                    address: address, isEncrypted: isEncrypted, database: database, user: user, isPhysicalReplication: database.isEmpty)
                attempt.memberOf = user == "alice" ? [user, "staff"] : [user]
                attempt.hostName = ""
                return attempt
            }
        }
    }
}
