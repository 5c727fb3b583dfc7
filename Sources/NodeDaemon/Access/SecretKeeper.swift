import ClusterModel
import ConfigFiles
import Digests
import FailoverCore
import Glibc
import Host
import LocalNode
import NodeCore
import PostgresControl
import RaftIO
import Secrecy
import Synchronization

/// Puts the cluster's secrets to use on this node, and keeps former ones valid between members until all have the new one.
final class SecretKeeper: Sendable {
    private struct Wanted: Sendable, Equatable {
        var secrets: ClusterSecrets?
    }

    private let live: LiveSettings
    private let driver: NodeDriver
    private let transport: PeerTransport
    private let server: ServerAccessControl?
    private let log: @Sendable (NodeEvent) -> Void
    private let reconciler: Reconciler = Reconciler(idleInterval: .seconds(30))
    /// nil until the state is current.
    private let wanted: Mutex<Wanted?> = Mutex(nil)
    private let adopted: Mutex<ClusterSecrets?> = Mutex(nil)
    /// From a member, before this node has the state.
    private let handed: Mutex<Secret?> = Mutex(nil)
    /// A reload gives the transport keys of its own, which may lack a secret that arrived at the same moment.
    private let needsKeys: Atomic<Bool> = Atomic(false)
    /// Held while `MemberSecrets` is read and written.
    private let file: Mutex<Void> = Mutex(())

    package init(
        live: LiveSettings, driver: NodeDriver, transport: PeerTransport, server: ServerAccessControl?,
        log: @escaping @Sendable (NodeEvent) -> Void
    ) {
        self.live = live
        self.driver = driver
        self.transport = transport
        self.server = server
        self.log = log
    }

    /// For the Raft leader, when a rotation begins.
    static func generate(clusterName: String) throws(BastionError) -> SecretsOffer {
        func random(bytes: Int) -> Secret { Secret(Hexadecimal.text(SecretBytes.random(count: bytes))) }
        let authority: CertificateAuthority = try NodeCertificates.makeAuthority(
            clusterName: clusterName, now: wallClockMilliseconds() / 1000)
        return SecretsOffer(
            memberSecret: random(bytes: 32), passwords: ClusterSecrets.Passwords(replication: random(bytes: 16), rewind: random(bytes: 16)),
            authority: ClusterAuthority(certificate: authority.certificate, key: authority.key))
    }

    func start() {
        live.onApplied { [weak self] _ in
            self?.needsKeys.store(true, ordering: .relaxed)
            self?.reconciler.request()
        }
        reconciler.start { () async throws(BastionError) in
            try await self.keep()
        } onFailure: { [log] error in
            log(NodeEvent(.error, "secrets.not_applied", error.message, ["detail": error.detail ?? ""]))
        }
    }

    func stop() { reconciler.stop() }

    func apply(_ update: AccessUpdate) {
        let next: Wanted = Wanted(secrets: update.secrets)
        if update.isCurrent, wanted.withLock({ exchange(&$0, with: next) }) != next { reconciler.request() }
    }

    /// The cluster has a new CA.
    func reconsider() { reconciler.request() }

    func take(handed secret: Secret) {
        handed.withLock { $0 = secret }
        reconciler.request()
    }

    func answer(_ question: RotationQuestion) async throws(BastionError) -> RotationStatus {
        switch question {
        case .status: break
        case .adopt(let generation, let isFinished):
            try await reconciler.wait(for: "applying the new secrets") {
                adopted.withLock { $0?.generation == generation && ($0?.isFinished == true || !isFinished) }
            }
        case .terminateServiceSessions:
            try await server?.terminateServiceSessions(sparingSlots: await driver.look { $0.state.dataNodes.map(\.name.slotName) })
        case .replaceToken(let token): try replaceToken(by: Secret(token))
        }
        let state: ClusterState = await driver.look { $0.state }
        let configuration: NodeConfiguration = live.configuration
        var status: RotationStatus = RotationStatus()
        status.generation = state.secrets?.generation ?? 0
        status.canResume = state.canResumeRotation
        status.configuredDigests = MemberSecrets.load(for: configuration).retiring(in: configuration).map(MemberSecrets.digest)
        status.usesCertificates = configuration.raft.tls != nil
        status.canReplaceToken = true
        status.tokenDigest = configuration.apiToken.map(MemberSecrets.digest)
        status.trustedAuthorities = Files.text(of: configuration.ownCertificates.authorities)
        status.newestAuthority = state.authority?.certificate
        return status
    }

    /// The directory belongs to root, so the file is overwritten in place. It is never empty, and one short write is not torn.
    private func replaceToken(by token: Secret) throws(BastionError) {
        let configuration: NodeConfiguration = live.configuration
        guard let configured = configuration.api.authToken else { return }
        guard let path = configuration.api.authTokenFile, Files.isWritable(path) else {
            return try change { $0.replace(configured: configured, by: token) }
        }
        let line: [UInt8] = Array((token.revealed + "\n").utf8)
        guard let file = OpenFile(path, flags: O_WRONLY), file.write(line, at: 0), file.truncate(to: line.count), file.flush() else {
            throw DurableFiles.failure("could not write", path)
        }
    }

    private func keep() async throws(BastionError) {
        let configuration: NodeConfiguration = live.configuration
        if let secret = handed.withLock({ $0.take() }) { try change { ($0.rotated, $0.tokens) = ([secret], []) } }
        guard let wanted = wanted.withLock({ $0 }) else { return }
        let authority: ClusterAuthority? = await driver.look { $0.state.authority }
        try change { $0.update(from: configuration, state: wanted.secrets, authority: authority) }
        if wanted.secrets != adopted.withLock({ $0 }) {
            if let passwords = wanted.secrets?.passwords {
                try await server?.adopt(
                    rotated: PostgresSecrets(replicationPassword: passwords.replication.revealed, rewindPassword: passwords.rewind.revealed)
                )
            }
            adopted.withLock { $0 = wanted.secrets }
        }
        let stored: MemberSecrets = MemberSecrets.load(for: configuration)
        let awaitsNodes: Bool = await driver.look { $0.state.sortedNodes.contains(where: \.isFormerMember) }
        guard wanted.secrets == nil, authority != nil, stored.withoutFormer(in: configuration, awaitsNodes: awaitsNodes) != stored,
            let own = configuration.raft.secret ?? stored.rotated.first, stored.accepted(with: configuration).contains(own),
            await allMembersAccept(own)
        else { return }
        try change { $0 = $0.withoutFormer(in: configuration, awaitsNodes: awaitsNodes) }
        log(NodeEvent(.info, "secrets.former_dropped", "every member has this node's cluster secret: former ones are no longer accepted"))
    }

    /// Safety: the file comes first. A node that used a secret which it lacks after a restart would be cut off.
    private func change(_ body: (inout MemberSecrets) -> Void) throws(BastionError) {
        let configuration: NodeConfiguration = live.configuration
        try file.withLock { (_) throws(BastionError) in
            let old: MemberSecrets = MemberSecrets.load(for: configuration)
            var secrets: MemberSecrets = old
            body(&secrets)
            if secrets != old { try secrets.save(for: configuration) }
            guard needsKeys.exchange(false, ordering: .relaxed) || secrets != old, configuration.raft.tls == nil else { return }
            try transport.protect(with: secrets.keys(with: configuration))
        }
    }

    private func allMembersAccept(_ secret: Secret) async -> Bool {
        let state: ClusterState = await driver.look { $0.state }
        let configuration: NodeConfiguration = live.configuration
        let others: [NodeRecord] = state.memberNodes.filter { $0.name != configuration.node.name }
        guard state.barrier == nil, configuration.raft.tls == nil else { return false }
        do throws(BastionError) {
            let prober: PeerTransport = try BootstrapCheck(configuration: configuration).makeTransport()
            var accepts: Bool = true
            do throws(BastionError) {
                try prober.protect(with: MemberKeys(secrets: [secret]))
                for other in others { _ = try await prober.probe(host: other.host, port: other.raftPort, timeout: .seconds(2)) }
            } catch {
                accepts = false
            }
            await prober.stop()
            return accepts
        } catch {
            return false
        }
    }
}
