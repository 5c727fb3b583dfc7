import ClusterModel
import ConfigFiles
import FailoverCore
import Glibc
import Host
import LocalNode

/// Checks that no member of a backup's cluster is running before that backup is restored.
struct FormerMembers: Sendable {
    let site: RecoverySite
    let source: RestoreSource

    /// Includes the machine that this node ran on before, if its address has changed.
    private var addresses: [MemberProbe.Address] {
        let others = site.otherMembers(in: source.state)
        guard let own = source.state.nodes[site.node], !site.isHere(own) else { return others }
        let former = MemberProbe.Address(name: own.name, host: own.host, port: own.raftPort)
        return others.filter { !$0.isSamePlace(as: former) } + [former]
    }

    /// Takes several seconds when machines are off.
    func probe() async -> [MemberProbe.Answer] {
        guard let tls = site.configuration.raft.tls, !Files.isReachable(tls.keyFile) else {
            return await MemberProbe(configuration: site.configuration).ask(addresses)
        }
        return zip(addresses, ListenerCheck.listening(addresses, within: .seconds(5))).map { address, isListening in
            MemberProbe.Answer(address: address, doubt: isListening ? "\"\(tls.keyFile)\" is missing" : nil)
        }
    }

    /// Finds members that answer promptly. It proves nothing about the others: `probe` has to follow.
    func probeBriefly() async -> [MemberProbe.Answer] {
        if ListenerCheck.listening(addresses, within: .milliseconds(300)).contains(true) { return await probe() }
        return addresses.map { MemberProbe.Answer(address: $0) }
    }

    func requireStopped(_ answers: [MemberProbe.Answer]) throws(BastionError) {
        let ours = answers.filter { $0.belongs(to: source.clusterID) }
        if let live = ours.first(where: { $0.hasLeader }) {
            throw refusal(
                .preconditionFailed, "cluster_alive",
                "the cluster is running: node \"\(live.name)\" at \(live.address.description) has a Raft leader",
                hint: "this node can rejoin without a backup: `pgbastion node reset` and start here, then "
                    + "`pgbastion node rejoin \(site.node)` on \(live.name); --assume-dead restores anyway")
        }
        if let running = ours.first {
            throw refusal(
                .preconditionFailed, "member_running",
                "node \"\(running.name)\" at \(running.address.description) runs as a member of that cluster, without a Raft leader",
                hint: "stop it, or recover what it has with `pgbastion raft recover`; --assume-dead restores anyway")
        }
        let members = source.state.memberNodes.filter { $0.name != site.node && !site.isHere($0) }.map(\.name.rawValue)
        try MemberSurvey.refuse(
            MemberSurvey(answers: answers, cluster: source.clusterID, members: members).doubts, "or add --assume-dead")
    }
}
