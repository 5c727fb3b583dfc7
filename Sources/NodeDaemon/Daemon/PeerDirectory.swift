import ClusterModel
import ConfigFiles
import Dispatch
import FailoverCore
import LocalNode
import NodeCore
import Operations
import PostgresControl
import RaftCore
import RaftIO
import Synchronization

/// Who the peers are: the members of the cluster state, and before this node has any, the leader that adds it.
package final class PeerDirectory: Sendable {
    private let configuration: NodeConfiguration
    private let daemon: DaemonIncarnation
    private let clusterWide: String
    private let inheritedStandbys: String
    let reverts: RevertDetector
    /// Raised when the members change.
    let changed = Wakeup()
    private let isOutOfRaft = Atomic(false)
    private let state: Mutex<State>
    private let parts = Mutex<Parts?>(nil)
    /// Files are written here: whoever tells the members must not wait for a disk.
    private let queue = DispatchQueue(label: "pgbastion.members", qos: .utility)

    private struct State {
        var identity: StableIdentity
        var knowsLeader = false
        var members: [PeerEndpoint] = []
        var removed: Set<MemberID> = []
        var featureLevel: UInt32 = FeatureLevel.floor
        /// Remembered from before the restart, or learned from the hello of whoever connected here; dropped when the state names
        /// its member.
        var callers: [MemberID: RaftIO.PeerAddress] = [:]
        var addresses = AnnouncedAddresses()
        var summary = ""
    }
    private struct Parts: Sendable {
        var transport: PeerTransport
        var gateway: DaemonGateway
        var postgres: PostgresServer?
        var secrets: SecretKeeper
    }

    package init(configuration: NodeConfiguration, store: StableIdentity, daemon: DaemonIncarnation, reverts: RevertDetector) {
        self.reverts = reverts
        self.configuration = configuration
        self.daemon = daemon
        clusterWide = SharedConfiguration(configuration).text
        inheritedStandbys = MigrationRecord.standbysText(for: configuration)
        var state = State(identity: store)
        if store.clusterID != nil {
            for address in RememberedMembers(configuration).load() where address.memberID != store.memberID {
                state.callers[address.memberID] = address
            }
        }
        self.state = Mutex(state)
    }

    func connect(transport: PeerTransport, gateway: DaemonGateway, postgres: PostgresServer?, secrets: SecretKeeper) {
        parts.withLock { $0 = Parts(transport: transport, gateway: gateway, postgres: postgres, secrets: secrets) }
        update()
    }

    var postgres: PostgresServer? { parts.withLock { $0 }?.postgres }
    var gateway: DaemonGateway? { parts.withLock { $0 }?.gateway }
    var clusterID: ClusterID? { state.withLock { $0.identity.clusterID } }

    /// RA19: what this node says of itself in every handshake.
    var hello: PeerHello {
        let (identity, knowsLeader, members) = state.withLock { ($0.identity, $0.knowsLeader, $0.members.map(\.memberID.description)) }
        return PeerHello(
            clusterID: identity.clusterID, epoch: identity.epoch, memberID: identity.memberID,
            nodeName: configuration.node.name, daemonIncarnation: daemon, featureLevel: FeatureLevel.supported,
            generation: identity.generation, startID: identity.startID, version: ReportedVersion.value,
            properties: [
                "host": configuration.node.address.text, "raft_port": configuration.raft.bindPort.description,
                "postgres_port": configuration.postgresql?.port.description ?? "5432", "kind": configuration.kind.rawValue,
                // For doctor: nothing is decided by another machine's clock.
                "wall_clock_ms": "\(wallClockMilliseconds())",
                // For `config init --join`; without secrets.
                PeerHello.configurationProperty: clusterWide,
                // For a replica that is taken over from Patroni.
                MigrationRecord.standbysProperty: inheritedStandbys,
                // For whoever restores or resets a node whose daemon does not run.
                PeerHello.leaderProperty: knowsLeader ? "yes" : "",
                PeerHello.membersProperty: members.joined(separator: ","),
                PeerHello.summaryProperty: state.withLock { $0.summary }, RevertDetector.helloProperty: reverts.helloValue,
            ])
    }

    func publish(summary: MemberSummary) { state.withLock { $0.summary = MembershipFiles.json(of: summary) } }

    /// ST12, RA25: this node ignores every message, so it neither votes nor follows nor leads.
    var hasLeftRaft: Bool { isOutOfRaft.load(ordering: .relaxed) }

    /// - Returns: false if it had left before.
    @discardableResult
    func leaveRaft() -> Bool { !isOutOfRaft.exchange(true, ordering: .relaxed) }

    var announced: AnnouncedAddresses { state.withLock { $0.addresses } }
    var movedMembers: [PeerEndpoint] { state.withLock { state in state.members.compactMap(state.addresses.newAddress) } }

    func noteAddress(of hello: PeerHello) { if state.withLock({ $0.addresses.note(hello: hello) }) { update() } }

    func noteUnreachable(_ address: RaftIO.PeerAddress) { if state.withLock({ $0.addresses.note(unreachable: address) }) { update() } }

    func noteNotMoved(_ member: MemberID) {
        state.withLock { $0.addresses.forgetFailure(of: member) }
        update()
    }

    func noteConnected(_ member: MemberID) { if let hello = announced.hello(of: member) { reverts.noteStart(of: hello) } }

    func setLeaderKnown(_ isKnown: Bool) { state.withLock { $0.knowsLeader = isKnown } }

    func adopt(_ cluster: ClusterID, epoch: UInt32) {
        state.withLock {
            $0.identity.clusterID = cluster
            $0.identity.epoch = epoch
        }
    }

    /// RA19, RA20: whom this node lets in now.
    var admissionRule: AdmissionRule {
        state.withLock { AdmissionRule(clusterID: $0.identity.clusterID, removed: $0.removed, featureLevel: $0.featureLevel) }
    }

    /// RA22. Safety: a member that has a cluster secret takes no other from somebody who has only the API token.
    func take(_ secret: Secret, from hello: PeerHello) -> Bool {
        guard let keeper = parts.withLock({ $0 })?.secrets, hello.clusterID != nil,
            clusterID == nil || MemberSecrets.load(for: configuration).rotated.isEmpty
        else { return false }
        keeper.take(handed: secret)
        return true
    }

    /// RA22: whoever has the API token can announce an address, so the cluster secret goes only to a registered one.
    func isRegistered(host: String, port: Int) -> Bool { state.withLock { $0.members.contains { $0.host == host && $0.port == port } } }

    func setMembers(_ members: [PeerEndpoint]) {
        state.withLock { state in
            state.members = members
            for member in members { state.callers[member.memberID] = nil }
        }
        update()
        changed.raise()
        let addresses = members.map { RaftIO.PeerAddress(memberID: $0.memberID, host: $0.host, port: $0.port) }
        queue.async { [configuration] in
            do throws(BastionError) { try RememberedMembers(configuration).save(addresses) } catch {
                // A help only: the members know this node's address as well.
            }
        }
    }

    /// Somebody connected: if the state does not know it yet, it can be answered at the address it names.
    func noteCaller(_ hello: PeerHello) {
        // With each message, of members nearly always.
        guard !state.withLock({ $0.members.contains { $0.memberID == hello.memberID } }) else { return }
        guard let host = hello.properties["host"], let port = Int(hello.properties["raft_port"] ?? "") else { return }
        let isNew = state.withLock { state in
            let address = RaftIO.PeerAddress(memberID: hello.memberID, host: host, port: port)
            guard !state.members.contains(where: { $0.memberID == hello.memberID }), state.callers[hello.memberID] != address
            else { return false }
            // Limit: as many as a cluster can have.
            guard state.callers.count < 16 else { return false }
            state.callers[hello.memberID] = address
            return true
        }
        if isNew { update() }
    }

    private func update() {
        let addresses = state.withLock { state in
            state.members.map { state.addresses.newAddress(of: $0) ?? $0 }.map {
                RaftIO.PeerAddress(memberID: $0.memberID, host: $0.host, port: $0.port)
            }
                + state.callers.sorted { $0.key < $1.key }.map(\.value)
        }
        parts.withLock { $0 }?.transport.setPeers(addresses)
    }
}

extension PeerDirectory {
    /// After the members changed: who was removed, and what the cluster's state needs.
    func refreshAdmission(from driver: NodeDriver) async {
        await driver.look { node in
            let members = Set(node.raft.membership.members.map(\.rawValue))
            let removed = Set(node.state.tombstones.filter { !members.contains($0.rawValue) })
            // Stored on the core's loop: concurrent callers can resume in any order.
            self.state.withLock { ($0.removed, $0.featureLevel) = (removed, max($0.featureLevel, node.state.featureLevel)) }
        }
    }
}
