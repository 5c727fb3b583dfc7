import ClusterModel
import Glibc
import NIOCore
import NIOPosix
import Secrecy
import Synchronization

/// The part of a `PeerTransport` that lives on its event loop: connections, links, admission.
///
/// Safety: everything but `shared`, `settings` and the closures is used on `loop` only.
final class TransportCore: @unchecked Sendable, ConnectionGate {
    let loop: any EventLoop
    let settings: TransportSettings
    let shared: SharedTransportState
    let handlers: TransportHandlers
    var onEvent: @Sendable (PeerEvent) -> Void { handlers.onEvent }

    private(set) var links: [MemberID: [PeerLane: LaneLink]] = [:]
    let requests: RequestClients
    /// Connections that others opened, by lane: used when this node has none of its own (a new member knows nobody).
    private var accepted: [MemberID: [PeerLane: PeerConnection]] = [:]
    private(set) var connections: [ObjectIdentifier: PeerConnection] = [:]
    /// By host: the failed handshakes that are about to be reported.
    var wrongKeys: [String: Scheduled<Void>] = [:]
    private var losses: [MemberID: LossWatch] = [:]
    private var inboundCount = 0
    private var unknownCount = 0
    private var registry: IncarnationRegistry
    private var random: UInt64
    private var isStarted = false
    private var isStopped = false
    private let ownGroup: MultiThreadedEventLoopGroup?

    init(
        loop: any EventLoop, ownGroup: MultiThreadedEventLoopGroup?, settings: TransportSettings,
        shared: SharedTransportState, handlers: TransportHandlers
    ) {
        self.loop = loop
        self.ownGroup = ownGroup
        self.settings = settings
        self.shared = shared
        self.handlers = handlers
        registry = IncarnationRegistry(silence: settings.contestedSilence)
        requests = RequestClients(loop: loop, idle: settings.requestIdle)
        random = settings.seed
    }

    // MARK: Connections

    func accept(_ channel: any Channel) throws {
        guard !isStopped, inboundCount < settings.maxInboundConnections, unknownCount < settings.maxUnknownConnections,
            let contexts = shared.tls()
        else {
            shared.count { $0.refusedConnections += 1 }
            channel.close(promise: nil)
            return
        }
        inboundCount += 1
        unknownCount += 1
        try add(PeerConnection(role: .acceptor, tls: TLSHandler(contexts.server), gate: self, settings: settings), to: channel)
    }

    /// Connects and shakes hands, with one key after the other; `completion` is called once, on the loop.
    func dial(
        host: String, port: Int, resolved: SocketAddress? = nil, purpose: PeerPurpose, expected: MemberID?,
        completion: @escaping (Result<PeerConnection, BastionError>) -> Void
    ) {
        let contexts: TLSContexts? = shared.tls()
        var ways: [Way] = contexts?.clients.map { ($0, false) } ?? []
        // Safety: whoever has only the token gets no request that is meant for a member.
        let mayJoin: Bool = PeerLane(purpose) == nil ? expected == nil : contexts?.keys?.handed != nil && handlers.mayHandSecret(host, port)
        if mayJoin, let joining = contexts?.joiningClient { ways.append((joining, true)) }
        dial(ways[...], host: host, port: port, resolved: resolved, .dialler(purpose, expected: expected), completion)
    }

    private typealias Way = (context: TLSContext, isJoining: Bool)

    private func dial(
        _ ways: ArraySlice<Way>, host: String, port: Int, resolved: SocketAddress?, _ role: PeerConnection.Role,
        _ completion: @escaping (Result<PeerConnection, BastionError>) -> Void
    ) {
        guard let way = ways.first else { return completion(.failure(BastionError(.unavailable, "the daemon is starting"))) }
        let connection = PeerConnection(role: role, tls: TLSHandler(way.context, host: host), gate: self, settings: settings)
        connection.isJoining = way.isJoining
        let held = NIOLoopBound(connection, eventLoop: loop)
        let next = ways.dropFirst()
        let completion = NIOLoopBound(
            { [self] (result: Result<PeerConnection, BastionError>) in
                // Who was heard has said why; who is silent would be silent again.
                guard case .failure(let error) = result, !next.isEmpty, !isStopped, connection.wasReached, connection.tls.sharedKey == nil,
                    error.code != .timeout
                else { return completion(result) }
                dial(next, host: host, port: port, resolved: resolved, role, completion)
            }, eventLoop: loop)
        let sockets = PeerSockets(loop: loop, settings: settings)
        sockets.dial(host: host, port: port, resolved: resolved) { [self] channel in
            try add(held.value, to: channel)
        }.assumeIsolated().whenComplete { [self] result in
            switch result {
            case .success: awaitOpen(held.value, completion.value)
            case .failure(let error): completion.value(.failure(TransportCore.unreachable(host, port, error)))
            }
        }
    }

    private func awaitOpen(
        _ connection: PeerConnection, _ completion: @escaping (Result<PeerConnection, BastionError>) -> Void
    ) {
        guard connections[connection.identity] === connection else {
            completion(.failure(connection.failure ?? BastionError(.unavailable, "the other node closed the connection")))
            return
        }
        if connection.isOpen {
            completion(.success(connection))
            return
        }
        connection.onClose = { closed in
            completion(.failure(closed.failure ?? BastionError(.unavailable, "the other node closed the connection")))
        }
        connection.onOpen = { opened in
            opened.onClose = nil
            completion(.success(opened))
        }
    }

    private func add(_ connection: PeerConnection, to channel: any Channel) throws {
        connection.identity = ObjectIdentifier(channel)
        connections[ObjectIdentifier(channel)] = connection
        connection.onFrame = { [unowned self] in received($0, $1) }
        do {
            try channel.pipeline.syncOperations.addHandlers([connection.tls, ByteToMessageHandler(connection.decoder), connection])
        } catch {
            // The channel was closed meanwhile: the connection will never be told.
            closed(connection, wasOpen: false)
            throw error
        }
    }

    private func received(_ connection: PeerConnection, _ frame: PeerFrame) {
        guard let remote = connection.remote, let purpose = connection.purpose else { return }
        let now = rawNanoseconds()
        if !connection.isJoining { shared.heard(remote.memberID, at: now, bytes: frame.payload.count) }
        if !connection.isJoining, now - connection.lastNoted > TransportCore.noteInterval {
            connection.lastNoted = now
            registry.heard(remote.daemonIncarnation, for: remote.memberID, now: now)
        }
        switch (purpose, frame.kind) {
        case (.urgent, .message), (.bulk, .message): handlers.onMessage(remote, frame.payload)
        case (.request, .request): serve(frame, from: remote, over: connection)
        case (.request, .response), (.request, .failure): requests.answered(frame, over: connection)
        case (_, .reject):
            connection.close(HandshakeCoding.decode(Rejection.self, frame.payload)?.error)
        default:
            connection.close(
                BastionError(
                    .invalidData, "node \"\(remote.nodeName)\" sent \(frame.kind) on its \(purpose) connection"))
        }
    }

    // MARK: Admission (RA19)

    func ownHello() -> PeerHello { handlers.hello() }

    func refusal(of message: HandshakeMessage, over connection: PeerConnection) -> Rejection? {
        wrongKeys.removeValue(forKey: connection.remoteHost)?.cancel()
        connection.isJoining = shared.tls()?.admitsMember(connection.tls.sharedKey) != true
        let found = connection.isJoining ? rulingOfJoining(message) : ruling(message.hello, message.purpose)
        if let found, !connection.isJoining || found.code != .unavailable {
            shared.count { $0.refusedConnections += 1 }
            onEvent(.refused(from: "\(message.hello.nodeName) at \(connection.remoteAddress)", found.error))
        }
        return found
    }

    func admission(of hello: PeerHello, purpose: PeerPurpose) -> Rejection? {
        if let rejection = handlers.hello().refusal(of: hello, purpose: purpose) { return rejection }
        guard case .reject(let code, let message) = handlers.admit(hello, purpose) else { return nil }
        return Rejection(code: code, message: message)
    }

    private func ruling(_ hello: PeerHello, _ purpose: PeerPurpose) -> Rejection? {
        if let rejection = admission(of: hello, purpose: purpose) { return rejection }
        guard purpose != .probe else { return nil }
        let rivals = registry.rivals(of: hello.daemonIncarnation, for: hello.memberID, now: rawNanoseconds())
        for other in connections.values where other.remote?.memberID == hello.memberID {
            guard let incarnation = other.remote?.daemonIncarnation, incarnation != hello.daemonIncarnation else {
                continue
            }
            other.close(refused: rivals.contains(incarnation))
        }
        guard !rivals.isEmpty else { return nil }
        return Rejection(
            code: .preconditionFailed,
            message: "two live daemons claim member \(hello.memberID.short) (node \"\(hello.nodeName)\"): "
                + "both are refused until one was silent for \(settings.contestedSilence)")
    }

    func opened(_ connection: PeerConnection, _ hello: PeerHello, _ purpose: PeerPurpose) {
        let now = rawNanoseconds()
        if case .acceptor = connection.role { unknownCount -= 1 }
        guard purpose != .probe, !connection.isJoining else { return }
        registry.opened(hello.daemonIncarnation, for: hello.memberID, now: now)
        guard let lane = PeerLane(purpose) else { return }
        shared.setConnected(hello.memberID, lane, by: 1)
        shared.heard(hello.memberID, at: now, bytes: 0)
        if case .acceptor = connection.role {
            accepted[hello.memberID, default: [:]][lane] = connection
            connection.onWritable = { [unowned self] _ in drain(hello.memberID) }
            // It can prove what this node's own connections may not have proven yet.
            let canRenew = isBest(connection)
            for link in links[hello.memberID, default: [:]].values {
                link.dialNow()
                if canRenew { link.renew() }
            }
            drain(hello.memberID)
        }
        onEvent(.connected(hello.memberID, lane))
    }

    func closed(_ connection: PeerConnection, wasOpen: Bool) {
        connections[connection.identity] = nil
        if case .acceptor = connection.role {
            inboundCount -= 1
            if !wasOpen { unknownCount -= 1 }
        }
        requests.closed(connection)
        if case .acceptor = connection.role, connection.purpose == nil, let failure = connection.failure, failure.code == .forbidden {
            shared.count { $0.refusedConnections += 1 }
            reportWrongKey(of: connection, failure: failure)
        }
        guard wasOpen, let remote = connection.remote, let purpose = connection.purpose, purpose != .probe, !connection.isJoining else {
            return
        }
        registry.closed(remote.daemonIncarnation, for: remote.memberID, byRefusal: connection.wasRefused)
        guard let lane = PeerLane(purpose) else { return }
        if accepted[remote.memberID]?[lane] === connection {
            // Two are open while the other side changes over.
            accepted[remote.memberID]?[lane] = connections.values.first {
                if case .acceptor = $0.role { $0.isOpen && $0.purpose == purpose && $0.remote?.memberID == remote.memberID } else { false }
            }
        }
        shared.setConnected(remote.memberID, lane, by: -1)
        onEvent(.disconnected(remote.memberID, lane))
    }

    func sawDamagedFrame() { shared.count { $0.damagedFrames += 1 } }

    // MARK: Sending

    /// Writes what waits for a member, as far as its sockets take it.
    func drain(_ member: MemberID) {
        for lane in PeerLane.allCases {
            links[member]?[lane]?.checkForStall()
            guard let connection = path(member, lane), connection.isWritable else { continue }
            let others = lane == .urgent ? detours(member, besides: connection) : []
            var wrote = false
            while connection.isWritable, let payload = shared.take(member, lane) {
                let frame = PeerFrame(kind: .message, payload: payload)
                connection.write(frame)
                if payload.count <= LossWatch.longestCopy { for other in others where other.isWritable { other.write(frame) } }
                wrote = true
            }
            if wrote { for used in [connection] + others { used.flush() } }
        }
    }

    /// The other connections with a member, while packets get lost on the way to it.
    private func detours(_ member: MemberID, besides connection: PeerConnection) -> [PeerConnection] {
        guard settings.copiesOnLoss else { return [] }
        let now = rawNanoseconds()
        if losses[member, default: LossWatch()].isDue(at: now) {
            connection.readTCPInfo { [self] in losses[member]?.note($0.tcpi_total_retrans, on: connection.identity, at: now) }
        }
        guard losses[member]?.isLossy(at: now) == true else { return [] }
        return connections.values.filter {
            $0 !== connection && $0.isOpen && $0.remote?.memberID == member && $0.purpose.flatMap(PeerLane.init) != nil
        }
    }

    private func path(_ member: MemberID, _ lane: PeerLane) -> PeerConnection? {
        if let own = links[member]?[lane]?.connection, own.isOpen { return own }
        return accepted[member]?[lane]
    }

    func discardQueue(_ member: MemberID, _ lane: PeerLane) {
        guard path(member, lane) == nil else { return }
        shared.discard(member, lane)
    }

    // MARK: Peers

    func setPeers(_ addresses: [PeerAddress]) {
        guard !isStopped else { return }
        let own = handlers.hello().memberID
        var wanted: [MemberID: PeerAddress] = [:]
        for address in addresses where address.memberID != own { wanted[address.memberID] = address }
        for (member, lanes) in links where wanted[member] != lanes[.urgent]?.address {
            lanes.values.forEach { $0.stop() }
            links[member] = nil
        }
        for (member, address) in wanted.sorted(by: { $0.key < $1.key }) where links[member] == nil {
            var lanes: [PeerLane: LaneLink] = [:]
            for lane in PeerLane.allCases { lanes[lane] = LaneLink(address, lane, core: self) }
            links[member] = lanes
            if isStarted { lanes.values.forEach { $0.start() } }
        }
    }

    /// Nobody is dialled before this node can prove its secret.
    func start() {
        isStarted = true
        for lanes in links.values { lanes.values.forEach { $0.start() } }
    }

    func address(of member: MemberID) -> PeerAddress? { links[member]?[.urgent]?.address }

    func jitter(upTo limit: Int64) -> Int64 {
        random = random &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return Int64(random >> 33) % max(1, limit)
    }

    func stop() {
        isStopped = true
        for lanes in links.values { lanes.values.forEach { $0.stop() } }
        links = [:]
        for report in wrongKeys.values { report.cancel() }
        for connection in connections.values { connection.close() }
    }

    /// Work announced by `shared.begin` is done; the last one after `stop` ends the thread.
    func end() {
        guard shared.end() else { return }
        Task { await shutDown() }
    }

    func shutDown() async {
        do { try await ownGroup?.shutdownGracefully() } catch {}
    }

    private static let noteInterval: Int64 = 100_000_000

    private static func unreachable(_ host: String, _ port: Int, _ error: any Error) -> BastionError {
        BastionError(.unavailable, "could not connect to \(host), port \(port)", detail: "\(error)")
    }
}

/// CLOCK_MONOTONIC_RAW in nanoseconds: the clock of `ClockStamp.raw`.
func rawNanoseconds() -> Int64 {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC_RAW, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
}
