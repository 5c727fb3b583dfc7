import ClusterModel

/// One entry of Patroni's `GET /cluster`.
struct PatroniMember: Sendable {
    package let name: String
    let role: String
    let state: String
    package let host: String
    let apiURL: String
    let hasScheduledRestart: Bool
    private let tags: JSONValue

    package init(_ value: JSONValue) {
        name = value.text(at: "name") ?? ""
        role = value.text(at: "role") ?? ""
        state = value.text(at: "state") ?? "unknown"
        host = value.text(at: "host") ?? ""
        apiURL = value.text(at: "api_url") ?? ""
        hasScheduledRestart = value["scheduled_restart"] != nil
        tags = value["tags"] ?? .object([])
    }

    var isLeader: Bool { role == "leader" || role == "standby_leader" }
    var isSynchronous: Bool { role == "sync_standby" || role == "quorum_standby" }
    var isRunning: Bool { ["running", "streaming", "in archive recovery"].contains(state) }

    var mayBeSynchronous: Bool {
        tags["nosync"]?.isSetTag != true && tags["nostream"]?.isOn != true && tags.text(at: "sync_priority") != "0"
            && tags.text(at: "replicatefrom") == nil
    }
}

/// Patroni's `GET /cluster`.
package struct PatroniCluster: Sendable {
    let members: [PatroniMember]
    let isPaused: Bool
    private let hasScheduledSwitchover: Bool

    package init(_ value: JSONValue) {
        members = (value["members"]?.elements ?? []).map(PatroniMember.init).sorted { $0.name < $1.name }
        isPaused = value["pause"]?.isOn == true
        hasScheduledSwitchover = value["scheduled_switchover"] != nil
    }

    var leader: PatroniMember? { members.first(where: \.isLeader) }

    /// Why these members cannot be moved now.
    var obstacles: [String] {
        var found: [String] = leader == nil ? ["the Patroni cluster has no leader"] : []
        if hasScheduledSwitchover { found.append("a switchover is scheduled: cancel it with `patronictl flush`") }
        var slots: [String: String] = [:]
        for member in members {
            if !member.isRunning { found.append("member \"\(member.name)\" is \(member.state): repair or remove it") }
            if member.hasScheduledRestart {
                found.append("a restart of \"\(member.name)\" is scheduled: cancel it with `patronictl flush`")
            }
            guard let name = NodeName(member.name) else {
                found.append("member \"\(member.name)\" must be renamed to \(NodeName.form)")
                continue
            }
            if let other = slots.updateValue(member.name, forKey: name.slotName) {
                found.append("members \"\(other)\" and \"\(member.name)\" share the slot name \(name.slotName): rename one")
            }
        }
        return found
    }
}

/// Patroni's `HOST[,HOST...][:PORT]`.
struct PatroniAddress: Sendable {
    let hosts: [String]
    package let port: Int

    package init?(_ text: String, defaultPort: Int) {
        var names: Substring = text[...]
        var number: Int? = defaultPort
        if !text.hasSuffix("]"), let colon = text.lastIndex(of: ":") {
            names = text[..<colon]
            number = TCPPort(text[text.index(after: colon)...])?.number
        }
        hosts = names.split(separator: ",").map { $0.filter { !"[] ".contains($0) } }
        guard let number, !text.isEmpty, hosts.allSatisfy({ $0 == "*" || HostAddress($0) != nil }) else { return nil }
        port = number
    }

    /// The first one that is no wildcard.
    var specificHost: String? { hosts.first { !["*", "0.0.0.0", "::"].contains($0) } }
}
