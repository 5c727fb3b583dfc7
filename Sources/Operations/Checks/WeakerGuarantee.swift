import ClusterModel

/// A guarantee that an operation makes weaker, and for how long. Dry runs and the plans of runbooks show it.
package struct WeakerGuarantee: Sendable, Hashable {
    package enum Kind: String, Sendable { case quorum, failover, durability, writes }

    package let kind: Kind
    package let effect: String
    package let duration: String

    package var text: String { "weaker \(kind.rawValue): \(effect), \(duration)" }

    /// - Parameter state: The state document before the operation.
    package static func of(operation: String, input: JSONValue, state document: JSONValue) -> [WeakerGuarantee] {
        let state: StatePlace = StatePlace(document)
        let name: String = (input["node"] ?? input["name"])?.string ?? ""
        func absence(_ parts: NodeAbsence.Parts, _ duration: String) -> [WeakerGuarantee] {
            NodeAbsence(document: document, name: name, parts: parts)?.effects.map {
                Self(kind: $0.kind, effect: $0.text, duration: duration)
            }
                ?? []
        }
        switch operation {
        case "pause", "node.restart-hold":
            let duration: String = input["for"]?.string.map { "for up to \($0)" } ?? "until it is ended"
            return [Self(kind: .failover, effect: "a lost primary is not replaced automatically", duration: duration)]
        case "postgres.upgrade", "standby.demote":
            let duration: String = operation == "standby.demote" ? "until it is promoted again" : "while the primary is upgraded"
            return [Self(kind: .writes, effect: "the cluster accepts no writes", duration: duration)]
        case "restore.bootstrap",
            "raft.recover" where input["apply"] == .bool(true):
            let duration: String = "until the other nodes have rejoined and a primary is accepted"
            return [Self(kind: .failover, effect: "the cluster has one voter and no automatic failover", duration: duration)]
        case "peer.remove": return absence([.membership, .vote, .server], "until another node has joined and streams")
        case "node.reinit": return absence(.server, "until \(name) has its new data and streams")
        case "node.fence": return absence(.server, "until \(name) is unfenced")
        case "node.restart": return absence(input["daemon"] == .bool(true) ? .vote : .server, "while \(name) restarts")
        case "machine.restart": return absence(.vote, "while \(name) restarts")
        case "machine.stop", "machine.reboot": return absence([.vote, .server], "until \(name) runs again")
        case "node.tag":
            let tags: [JSONValue] = input["tags"]?.elements ?? []
            return absence(tags.contains("nosync=true") ? .confirmations : [], "until the tag is removed")
                + absence(tags.contains("nofailover=true") ? .candidacy : [], "until the tag is removed")
        case "switchover", "failover":
            // One replica is promoted, and the old primary does not replace it at once.
            let target: String? = (input["to"] ?? input["node"])?.string ?? NodeAbsence.replicas(in: state).first?.name
            let duration: String = "until \(state.string("primary.name") ?? "the old primary") streams from the new primary"
            return NodeAbsence(document: document, name: target ?? "", parts: .server)?.effects
                .map { Self(kind: $0.kind, effect: $0.text, duration: duration) } ?? []
        default: return []
        }
    }
}

/// What follows if the cluster has to do without some parts of one node.
private struct NodeAbsence {
    struct Parts: OptionSet {
        let rawValue: Int
        static let membership: Parts = Parts(rawValue: 1)
        static let vote: Parts = Parts(rawValue: 2)
        static let confirmations: Parts = Parts(rawValue: 4)
        static let candidacy: Parts = Parts(rawValue: 8)
        static let server: Parts = [.confirmations, .candidacy]
    }

    private let state: StatePlace
    private let node: StatePlace
    private let parts: Parts
    private let minimum: SynchronousMinimum

    init?(document: JSONValue, name: String, parts: Parts) {
        state = StatePlace(document)
        guard let node = state.node(name) else { return nil }
        (self.node, self.parts) = (node, parts)
        let facts: ClusterFacts = DocumentFacts(document: document).facts
        let leaves: Bool = parts.contains(.membership) || parts == .confirmations
        minimum = facts.synchronousMinimum(under: facts.primary?.name, without: leaves ? NodeName(name) : nil)
    }

    static func replicas(in state: StatePlace) -> [StatePlace] { state.list("nodes")?.filter { $0.isTrue("streaming") } ?? [] }

    var effects: [(kind: WeakerGuarantee.Kind, text: String)] {
        let all: [(WeakerGuarantee.Kind, String?)] = [
            (.writes, writes), (.quorum, quorum), (.durability, durability ?? remoteDurability), (.failover, failover),
        ]
        return all.compactMap { kind, text in text.map { (kind, $0) } }
    }

    private var others: [StatePlace] { Self.replicas(in: state).filter { $0.name != node.name } }
    private var countsAsReplica: Bool { node.isTrue("streaming") || (parts.contains(.membership) && node.string("role") != "witness") }

    private var writes: String? {
        parts.contains(.server) && state.string("primary.name") == node.name && state.isTrue("primary.accepting_writes")
            ? "the primary stops accepting writes" : nil
    }

    private var quorum: String? {
        let (isRemoved, answers): (Bool, Bool) = (parts.contains(.membership), node.isTrue("raft.reachable"))
        guard parts.contains(.vote), node.string("raft.suffrage") == "voter", isRemoved || answers, state.isTrue("raft.has_quorum"),
            let voters = state.find("raft.voters")?.integer, let reachable = state.find("raft.voters_reachable")?.integer
        else { return nil }
        let spare: Int64 = reachable - (answers ? 1 : 0) - ((voters - (isRemoved ? 1 : 0)) / 2 + 1)
        if spare < 1 { return spare < 0 ? "no majority of the voters is left" : "the loss of one more voter stops the cluster" }
        return spare < state.find("raft.failures_tolerated")?.integer ?? 0 ? "the cluster survives the loss of only \(spare) more" : nil
    }

    private var durability: String? {
        let left: Int = others.count { !$0.isTrue("tags.nosync") }
        guard parts.contains(.confirmations), countsAsReplica, let mode = state.string("synchronous.mode"), mode != "off",
            let required = state.find("synchronous.required")?.integer, left < max(1, required)
        else { return nil }
        if left < minimum.replicas { return "commits block" }
        return left == 0 ? "commits are on the primary's disk only" : "commits wait for only \(left) of \(required) replicas"
    }

    /// SE14: the node is the last one outside the primary's site that commits can wait for.
    private var remoteDurability: String? {
        func confirmsRemotely(_ replica: StatePlace) -> Bool {
            !replica.isTrue("tags.nosync") && SitePolicy.isRemote(replica.string("site"), from: state.string("primary.site"))
        }
        guard parts.contains(.confirmations), countsAsReplica, state.string("site_policy.synchronous") == "remote",
            let mode = state.string("synchronous.mode"), mode != "off", confirmsRemotely(node), !others.contains(where: confirmsRemotely)
        else { return nil }
        return minimum.isRemote ? "commits block" : "commits wait for no other site, so the loss of the primary's can lose some"
    }

    private var failover: String? {
        parts.contains(.candidacy) && countsAsReplica && others.allSatisfy { $0.isTrue("tags.nofailover") }
            ? "no replica can take over" : nil
    }
}
