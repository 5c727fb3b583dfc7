import ClusterModel
import Operations

/// Members, and what single nodes are told.
extension SimulatedOperation {
    static let membership = [
        SimulatedOperation("peer.add", requires: { _ in ["cluster.has_quorum"] }) { state, call in
            let name = call.text("name") ?? ""
            state.join(name, address: call.text("address"), suffrage: call.flag("learner") ? "learner" : "voter")
            return state.peer(name)
        },
        SimulatedOperation("peer.promote") { state, call in
            let name = call.text("name") ?? ""
            state.setNode(name, [("raft.suffrage", .string("voter")), ("raft.caught_up", .bool(true))])
            state.refreshMembership()
            return state.peer(name)
        },
        SimulatedOperation(
            "peer.remove",
            checks: onNode("name") { review, leader, node, call in
                leader.reviewRemoval(&review, node: node, force: call.flag("force"), movesPrimary: false)
            }
        ) { state, call in
            let name = call.text("name") ?? ""
            state.leave(name)
            return .record([
                ("name", .string(name)), ("voters", state["raft.voters"]), ("dropped_slots", .array([.string(name)])),
                ("summary", .string("\(name) was removed")),
            ])
        },
        SimulatedOperation("node.rejoin") { state, call in
            let name = call.text("name") ?? ""
            state.join(name, address: call.text("address"), suffrage: "voter")
            if let primary = state.primary, primary != name { state.follow(name, primary) }
            state.refreshMembership()
            return state.peer(name)
        },
    ]

    static let nodeDuties = [
        SimulatedOperation("node.drain", checks: onNode { review, leader, node, _ in leader.reviewDrain(&review, node: node) }) {
            state, call in
            let name = call.text("node") ?? ""
            state.setNode(name, [("drained", .bool(true)), ("connections", .integer(0))])
            return .record([("node", .string(name)), ("drained", .bool(true)), ("remaining_sessions", .integer(0))])
        },
        SimulatedOperation("node.undrain") { state, call in
            let name = call.text("node") ?? ""
            state.setNode(name, [("drained", .bool(false))])
            return .record([("node", .string(name)), ("drained", .bool(false)), ("remaining_sessions", .null)])
        },
        SimulatedOperation("node.tag") { state, call in
            let name = call.text("node") ?? ""
            for (tag, value) in TagWords(call).values { state.setNode(name, [("tags.\(tag)", value)]) }
            if state.field("role", of: name).string == "replica" {
                state.setNode(name, [("sync", .string(state.field("tags.nosync", of: name).bool == true ? "async" : "quorum"))])
            }
            let isBarred = state.field("tags.nofailover", of: name).bool == true
            if isBarred { state.setNode(name, [("promotable", .bool(false)), ("promotable_reason", .string("SE5: tagged nofailover"))]) }
            if !isBarred, state.field("promotable_reason", of: name).string == "SE5: tagged nofailover" {
                state.setNode(name, [("promotable", .bool(true)), ("promotable_reason", .null)])
            }
            return .record([("node", .string(name)), ("summary", .string("the tags of \(name) are changed"))])
        },
        SimulatedOperation("node.fence", checks: onNode { review, leader, node, _ in leader.reviewFence(&review, node: node) }) {
            state, call in
            let name = call.text("node") ?? ""
            state.fenceNode(name)
            state.refreshHealth()
            return .record([("node", .string(name)), ("fenced", .bool(true)), ("method", .string("guard_confirmation"))])
        },
        SimulatedOperation("node.unfence") { state, call in
            let name = call.text("node") ?? ""
            if state.primary == name {
                state.promote(name, onSameTimeline: true)
            } else if let primary = state.primary {
                state.follow(name, primary)
            }
            state.refreshHealth()
            return .record([("node", .string(name)), ("fenced", .bool(false)), ("method", .null)])
        },
        SimulatedOperation("node.restart-hold") { state, call in
            let seconds = call.text("for").flatMap { DurationValue($0)?.seconds } ?? 60
            state["restart_hold.active"] = .bool(true)
            state["restart_hold.node"] = .optional(call.text("node"))
            state["restart_hold.until"] = state.time(after: seconds)
            return .record([("node", state["restart_hold.node"]), ("active", .bool(true)), ("until", state["restart_hold.until"])])
        },
        SimulatedOperation("node.restart-release") { state, call in
            state.clearHold()
            return .record([("node", .optional(call.text("node"))), ("active", .bool(false)), ("until", .null)])
        },
        SimulatedOperation(
            "node.restart",
            checks: onNode { review, leader, node, call in
                // The other forms are judged when they begin, or by the node itself.
                if !call.flag("daemon"), !call.flag("pending"), call.text("at") == nil { leader.reviewRestart(&review, node: node) }
            }
        ) { state, call in
            let node = call.text("node")
            if !call.flag("daemon") {
                for name in state.nodeNames where node == nil || node == name { state.setNode(name, [("pending_restart", .bool(false))]) }
            }
            return .record([("node", .optional(node)), ("restarted", .bool(true))])
        },
        SimulatedOperation("raft.transfer") { state, call in
            let old = state["raft.leader"].string
            let next = call.target ?? state.nextLeader(after: old)
            state["raft.leader"] = .optional(next)
            state["raft.term"] = .integer((state["raft.term"].integer ?? 0) + 1)
            if state["vip.follows"].string == "leader", !state["vip.address"].isNull { state["vip.owner"] = .optional(next) }
            return .record([("from", .optional(old)), ("to", .optional(next)), ("term", state["raft.term"])])
        },
    ]

    static let data = [
        SimulatedOperation(
            "node.reinit",
            checks: onNode { review, leader, node, _ in leader.reviewReinitialization(&review, node: node) }
        ) { state, call in
            let name = call.text("node") ?? ""
            let source = call.text("from") ?? state.primary
            if let primary = state.primary { state.follow(name, primary) }
            state.refreshMembership()
            return .record([
                ("operation_id", .string("op-simulated")), ("node", .string(name)), ("method", .string(call.text("method") ?? "auto")),
                ("source", .optional(source)), ("bytes_copied", state.field("data_bytes", of: name)),
                ("summary", .string("\(name) was reinitialized")),
            ])
        }
    ]
}

extension SimulatedState {
    func peer(_ name: String) -> JSONValue {
        .record([
            ("name", .string(name)), ("address", field("address", of: name)), ("suffrage", field("raft.suffrage", of: name)),
            ("match_index", field("raft.match_index", of: name)), ("summary", .string("\(name) is a member")),
        ])
    }

    func nextLeader(after old: String?) -> String? {
        nodes.filter { $0["raft"]?["suffrage"]?.string == "voter" && $0["raft"]?["reachable"]?.bool == true }
            .compactMap { $0["name"]?.string }.first { $0 != old } ?? old
    }

    /// A member that has caught up; its PostgreSQL follows the primary, as a clone when it is new.
    mutating func join(_ name: String, address: String?, suffrage: String) {
        if node(name) == nil {
            var all = nodes
            var new = all.first ?? .record([("slots", .array([])), ("job", .record([("kind", .string("none")), ("percent", .null)]))])
            new.setMember("name", .string(name))
            new.setMember("slots", .array([]))
            all.append(new)
            nodes = all.sorted { ($0["name"]?.string ?? "") < ($1["name"]?.string ?? "") }
            setNode(name, [("drained", .bool(false)), ("fenced", .bool(false)), ("connections", .integer(0))])
        }
        if let primary, primary != name, field("streaming", of: name).bool != true { follow(name, primary) }
        setNode(
            name,
            [
                ("raft.suffrage", .string(suffrage)), ("raft.reachable", .bool(true)), ("raft.caught_up", .bool(true)),
                ("raft.match_index", self["raft.commit_index"]), ("raft.last_index", self["raft.commit_index"]),
                ("raft.last_term", self["raft.term"]), ("raft.cluster_id", self["cluster.id"]), ("reachable", .bool(true)),
                ("last_seen_seconds", .integer(0)),
            ])
        let members = self["synchronous.members"].elements ?? []
        if !members.isEmpty, name != primary, !members.contains(.string(name)) {
            self["synchronous.members"] = .array((members + [.string(name)]).sorted { $0.plainText < $1.plainText })
        }
        if let address { setNode(name, [("address", .string(String(address.split(separator: ":").first ?? Substring(address))))]) }
        refreshMembership()
    }

    /// The member and its slots are gone; leadership moved first.
    mutating func leave(_ name: String) {
        if self["raft.leader"].string == name { self["raft.leader"] = .optional(nextLeader(after: name)) }
        if self["vip.owner"].string == name { self["vip.owner"] = self["raft.leader"] }
        removeNode(name)
        for other in nodeNames {
            let kept = (field("slots", of: other).elements ?? []).filter { $0["name"]?.string != name }
            setNode(other, [("slots", .array(kept))])
        }
        let members = self["synchronous.members"].elements ?? []
        self["synchronous.members"] = .array(members.filter { $0.string != name })
        refreshMembership()
    }
}
