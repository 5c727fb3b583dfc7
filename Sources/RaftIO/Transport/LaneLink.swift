import ClusterModel
import NIOCore

/// Keeps one lane to one peer connected: dials, waits, dials again. Used on the transport's event loop only.
///
/// RA26: when the connection stalls or ends, a `ReachabilityProbe` runs beside that, and its answer brings a new connection at once.
final class LaneLink {
    /// Limit: the kernel is asked at most this often whether the connection has stalled.
    private static let stallCheckInterval: TimeAmount = .milliseconds(50)

    let address: PeerAddress
    let lane: PeerLane
    private(set) var connection: PeerConnection?

    private let core: TransportCore
    private var failures = 0
    private var isStopped = false
    private var isDialling = false
    private var isRenewing = false
    /// A new connection may prove more than what is there, or than a dial will find that has begun already.
    private var wantsRenewal = false
    private var retry: Scheduled<Void>?
    /// Why the last attempt failed: the same reason is told once.
    private var lastFailure: BastionError?
    /// Kept until the dial that follows its answer has ended, or a connection has opened.
    private var probe: ReachabilityProbe?
    private var nextStallCheck: NIODeadline = .distantPast

    init(_ address: PeerAddress, _ lane: PeerLane, core: TransportCore) {
        self.address = address
        self.lane = lane
        self.core = core
    }

    func start() { dial() }

    func stop() {
        isStopped = true
        retry?.cancel()
        retry = nil
        endProbe()
        connection?.close()
    }

    /// The peer was heard from: no need to wait any longer.
    func dialNow() {
        guard !isStopped, !isDialling, connection == nil else { return }
        retry?.cancel()
        dial()
    }

    /// There is something to send to the peer: looks whether the connection still carries it.
    func checkForStall() {
        let now = NIODeadline.now()
        guard probe == nil, now >= nextStallCheck, let connection else { return }
        nextStallCheck = now + Self.stallCheckInterval
        connection.readTCPInfo { [self] in if $0.isStalled { beginProbe(toPeerOf: connection) } }
    }

    private func beginProbe(toPeerOf lost: PeerConnection) {
        guard !isStopped, probe == nil, let target = lost.remoteSocketAddress else { return }
        probe = ReachabilityProbe(target: target, loop: core.loop) { [weak self] in self?.probeAnswered(at: target) }
    }

    private func endProbe() {
        probe?.cancel()
        probe = nil
    }

    /// A connection that has recovered by itself is kept, and a stalled one is used until another is open.
    private func probeAnswered(at target: SocketAddress) {
        var hasRecovered = false
        connection?.readTCPInfo { hasRecovered = !$0.isStalled }
        guard !hasRecovered else { return endProbe() }
        let answered = probe
        core.dial(host: address.host, port: address.port, resolved: target, purpose: lane.purpose, expected: address.memberID) {
            [self] result in
            guard probe === answered else {
                if case .success(let surplus) = result { surplus.close() }
                return
            }
            endProbe()
            if case .success(let connection) = result { opened(connection) }
        }
    }

    /// Dials once more where a new connection would prove more than the present one, which is used until then.
    ///
    /// A dial that is under way may have met what the member ran before, or began with an older secret: its end is waited for.
    func renew() {
        wantsRenewal = connection != nil || isDialling || isRenewing
        renewIfWanted()
    }

    private func renewIfWanted() {
        guard wantsRenewal, !isStopped, !isRenewing, let connection else { return }
        wantsRenewal = false
        guard !core.isBest(connection) else { return }
        isRenewing = true
        core.dial(host: address.host, port: address.port, purpose: lane.purpose, expected: address.memberID) { [self] result in
            isRenewing = false
            switch result {
            case .success(let connection): opened(connection)
            case .failure: renewLater()
            }
        }
    }

    private func renewLater() {
        wantsRenewal = true
        let delay = core.settings.dialBackoff.upperBound
        core.loop.assumeIsolated().scheduleTask(in: .nanoseconds(delay.inNanoseconds)) { [weak self] in self?.renewIfWanted() }
    }

    private func dial() {
        guard !isStopped, connection == nil, !isDialling else { return }
        isDialling = true
        core.dial(host: address.host, port: address.port, purpose: lane.purpose, expected: address.memberID) {
            [self] result in
            isDialling = false
            switch result {
            case .success(let connection): opened(connection)
            case .failure(let error): failed(error)
            }
        }
    }

    private func opened(_ new: PeerConnection) {
        let old = connection
        guard !isStopped, old == nil || core.isBest(new) else {
            new.close()
            return renewIfWanted()
        }
        (failures, lastFailure) = (0, nil)
        retry?.cancel()
        endProbe()
        use(new)
        old?.onClose = nil
        old?.close()
        renewIfWanted()
    }

    private func use(_ connection: PeerConnection) {
        self.connection = connection
        connection.onWritable = { [self] _ in core.drain(address.memberID) }
        connection.onClose = { [self] closed in
            self.connection = nil
            beginProbe(toPeerOf: closed)
            again()
        }
        core.drain(address.memberID)
    }

    private func failed(_ error: BastionError) {
        guard !isStopped, connection == nil else { return }
        core.discardQueue(address.memberID, lane)
        if error != lastFailure { core.onEvent(.dialFailed(address, error)) }
        lastFailure = error
        again()
    }

    /// Waits twice as long after every failure, within the limits, with up to a quarter of jitter.
    private func again() {
        guard !isStopped else { return }
        let range = core.settings.dialBackoff
        let doubled = range.lowerBound.inNanoseconds << Int64(min(failures, 10))
        let base = min(doubled, range.upperBound.inNanoseconds)
        failures += 1
        let delay = base * 3 / 4 + core.jitter(upTo: base / 4 + 1)
        retry = core.loop.assumeIsolated().scheduleTask(in: .nanoseconds(delay)) { [weak self] in self?.dial() }
    }
}
