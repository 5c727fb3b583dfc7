/// One line for every rule and check that a decision may name (D69), for `explain` and its page of the documentation.
package enum RuleTable {
    package struct Rule: Sendable, Codable, Hashable {
        package var id: String
        package var text: String
        package init(id: String, text: String) {
            self.id = id
            self.text = text
        }
    }

    /// What decides, in the order of docs/protocol.md; checks last.
    package static let decisive = rules(in: [protocolRules, duties, checks])
    /// What the rest of the product keeps to. No decision names these; tests and the output of some commands do.
    package static let further = rules(in: [surfaces, practice])
    package static let all = decisive + further

    private static func rules(in blocks: [String]) -> [Rule] {
        blocks.flatMap { $0.split(separator: "\n") }.map { line in
            let words = line.split(separator: " ", maxSplits: 1)
            return Rule(id: String(words[0]), text: words.count > 1 ? String(words[1]) : "")
        }
    }

    private static let byID = Dictionary(all.map { ($0.id, $0) }, uniquingKeysWith: { first, _ in first })

    /// Case does not matter: `se4` is `SE4`.
    package static func rule(_ id: String) -> Rule? { byID[id] ?? byID[id.uppercased()] }

    /// A rule this release does not know keeps its id.
    package static func rules(_ ids: [String]) -> [Rule] { ids.map { byID[$0] ?? Rule(id: $0, text: "") } }

    /// The checks that requests are refused with.
    private static let checks = """
        node.is_replica the node is a replica
        node.healthy the node reports and is a candidate
        node.not_primary the node is not the primary
        node.unused the name or address belongs to no other member
        node.follows_primary the node follows the primary again
        replica.caught_up the replica streams and is not further behind than allowed
        no_long_transaction no transaction runs for longer than allowed
        no_base_backup no base backup is running
        no_logical_slots the primary has no logical slot
        no_unlogged_data no unlogged table or sequence has data, unless cluster.unlogged_tables is disposable
        replay_running replay is not paused on the replica
        replica.has_logical_slots the replica has all of the primary's logical slots
        replica.can_take_over the replica's readiness check allows a promotion
        node.can_restart the node's readiness check allows a restart
        no_operation_in_progress no other operation is in progress
        one_primary exactly one primary serves
        loss_within_limit the possible data loss is within the allowed limit
        membership.removal_safe a majority of the remaining voters answers
        peer.reachable the node answers on its Raft port
        peer.caught_up the member has caught up
        peer.is_voter the member is a voter
        successor.left another node may take over from the primary
        synchronous.replicas_left in mode strict, as many replicas remain as synchronous.node_count asks for
        replicatefrom.possible the node to stream from has data and does not itself follow this one
        members.upgraded every member's program can read the change
        slot.inactive the slot is inactive
        slot.unused no member of the cluster needs the slot
        pgconfig.allowed the setting runs no program, lets no commit skip the replicas, and belongs neither to one node nor to pgbastion
        """
}
