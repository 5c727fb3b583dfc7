import ClusterModel
import FailoverCore
import RaftCore

/// VI1: decides whether this node may have the virtual IP, and gives the adapter its orders.
struct VirtualIPController: Sendable {
    /// A leadership transfer that waits for the removal of the address.
    struct HandOver: Sendable {
        let target: ServerID?
        let reply: UInt64?
        fileprivate let since: ClockStamp
        fileprivate let order: UInt64
    }

    private struct Notice: Sendable, Hashable {
        var term: UInt64
        var index: UInt64
    }

    /// Limit: a removal takes a millisecond; leadership waits no longer than this for it.
    private static let removalLimit: Duration = .milliseconds(300)
    /// Limit: by then the kernel has removed it (VI2), so a release need not wait any longer (VI4).
    private static let releaseLimit: Duration = .seconds(3)
    private static let roundInterval: Duration = .milliseconds(250)

    private let settings: VirtualAddressSettings
    private var lease: VirtualAddressLease
    /// The adapter's latest report.
    private var status: VirtualAddressStatus?
    private var order: VirtualAddressOrder?
    /// Rounds asked for in this term, by read context.
    private var rounds: [UInt64: ClockStamp] = [:]
    private var roundAskedAt: ClockStamp?
    /// The term and last log index with which the previous leader gave the address up.
    private var notice: Notice?
    /// The end of this leader's own log when it gave the address up.
    private var givenUpAt: LogIndex?
    /// The latest term in which this daemon led.
    private var ledTerm: Term?
    private var handOver: HandOver?
    private var releaseWaitsSince: ClockStamp?

    init(settings: VirtualAddressSettings) {
        self.settings = settings
        lease = VirtualAddressLease(rule: settings.follows)
    }

    var followsLeader: Bool { settings.follows == .leader }
    var isHandingOver: Bool { handOver != nil }
    /// No order was given yet, and a restart hold may have left the address on the interface.
    var mayBeInherited: Bool { order == nil && status?.holds != false }

    var view: VirtualAddressView {
        var view = VirtualAddressView(address: settings.address, interface: settings.interface, follows: settings.follows)
        view.holds = status?.holds ?? false
        view.reason = reason
        view.missingCapabilities = status?.missingCapabilities ?? []
        view.duplicateMAC = status?.duplicateMAC
        return view
    }

    /// Why this node does not have the address; nil when it has it.
    private var reason: String? {
        if status?.holds == true { return nil }
        switch order?.kind {
        case .drop(let reason): return reason
        case .hold: return status?.reason ?? "asking whether the address is in use"
        case nil: return "starting"
        }
    }

    /// The adapter removed the address after the order of that number.
    private func isGone(since number: UInt64) -> Bool { status.map { $0.order >= number && !$0.holds } ?? false }

    // MARK: Orders

    mutating func claimAsLeader(isReady: Bool, isTransferring: Bool, isRestoring: Bool, now: ClockStamp, effects: inout [NodeEffect]) {
        let claim: VirtualAddressOrder.Kind =
            if isRestoring {
                .drop(reason: "the cluster was restored, and no primary serves yet")
            } else if isHandingOver || isTransferring {
                .drop(reason: "Raft leadership is being transferred")
            } else {
                lease.leaderClaim(isReady: isReady, now: now)
            }
        issueIfChanged(claim, effects: &effects)
    }

    mutating func claimAsPrimary(context: AgentContext, effects: inout [NodeEffect]) {
        let claim: VirtualAddressOrder.Kind = lease.primaryClaim(Self.primaryContext(from: context), now: context.now)
        issueIfChanged(claim, effects: &effects)
    }

    private static func primaryContext(from context: AgentContext) -> VirtualAddressLease.PrimaryContext? {
        guard context.isAppointed, let primary = context.state.primary else { return nil }
        let operation = context.state.operation.flatMap { $0.kind == .switchover && $0.from == context.me ? $0 : nil }
        return VirtualAddressLease.PrimaryContext(
            token: primary.token, basis: primary.basis, holdsLease: context.holdsLease,
            isHandingOver: operation?.phase == .stop || operation?.phase == .promote, deadline: context.guardStatus?.deadline,
            leaseDuration: .milliseconds(context.state.leases.durationMilliseconds), hasHold: context.guardStatus?.holdID != nil)
    }

    private mutating func issueIfChanged(_ kind: VirtualAddressOrder.Kind, effects: inout [NodeEffect]) {
        guard let last = order else { return issue(kind, effects: &effects) }
        switch (last.kind, kind) {
        case (.hold(let before, let outlived), .hold(let until, let outlives)):
            let gained = until.since(before)
            guard gained < .zero || gained >= .milliseconds(100) || outlived != outlives else { return }
        case (.drop(let before), .drop(let reason)):
            guard before != reason else { return }
        default: break
        }
        issue(kind, effects: &effects)
    }

    private mutating func issue(_ kind: VirtualAddressOrder.Kind, effects: inout [NodeEffect]) {
        let order = VirtualAddressOrder(number: (self.order?.number ?? 0) + 1, kind: kind)
        if case .drop(let reason) = kind, self.order?.kind != kind {
            effects.log(.info, "vip.not_assigned", "the virtual IP is not on this node: \(reason)", ["reason": reason])
        }
        self.order = order
        effects.append(.virtualAddress(order))
    }

    mutating func record(_ status: VirtualAddressStatus, effects: inout [NodeEffect]) {
        let before = self.status
        self.status = status
        let fields = ["address": settings.address, "interface": settings.interface]
        if status.holds != before?.holds ?? false {
            if status.holds {
                effects.log(.info, "vip.acquired", "the virtual IP \(settings.address) is on \(settings.interface)", fields)
            } else {
                effects.log(.info, "vip.lost", "the virtual IP \(settings.address) is removed from \(settings.interface)", fields)
            }
        }
        if let reason = status.reason, reason != before?.reason {
            effects.log(
                .warning, "vip.not_assigned", "the virtual IP is not on this node: \(reason)",
                fields.merging(["reason": reason]) { a, _ in a })
        }
        if let other = status.duplicateMAC, other != before?.duplicateMAC {
            effects.log(.warning, "vip.duplicate", "another host answers for the virtual IP", fields.merging(["mac": other]) { a, _ in a })
        }
    }

    /// `follows: primary`: the lease is released only when the address is gone (VI1), and the release never waits longer
    /// than the kernel needs for it (VI4).
    mutating func mayReleaseLease(now: ClockStamp) -> Bool {
        guard settings.follows == .primary else { return true }
        let isGone: Bool
        switch order?.kind {
        case .drop: isGone = self.isGone(since: order?.number ?? 0)
        case .hold: isGone = false
        case nil: isGone = status?.holds == false
        }
        if isGone {
            releaseWaitsSince = nil
            return true
        }
        guard let since = releaseWaitsSince else {
            releaseWaitsSince = now
            return false
        }
        return now.since(since) >= Self.releaseLimit
    }

    // MARK: Leadership

    mutating func beginLeading(raft: RaftNode, now: ClockStamp) {
        // VI1: exactly the next term, and nothing in the log after what the predecessor had: else it may have taken the
        // address back, or somebody else led in between.
        let expected = Notice(term: raft.term.rawValue - 1, index: raft.lastIndex.rawValue - 1)
        let gaveUp = notice == expected
        if !gaveUp, let ledTerm, raft.term(at: LogIndex(expected.index)) == ledTerm {
            lease.succeededItself(at: now)
        } else {
            lease.beganToLead(at: now, predecessorGaveUp: gaveUp)
        }
        ledTerm = raft.term
        forgetRounds()
    }

    mutating func endLeading() {
        lease.stoppedLeading()
        forgetRounds()
    }

    private mutating func forgetRounds() {
        rounds = [:]
        roundAskedAt = nil
        givenUpAt = nil
        notice = nil
    }

    mutating func recordGivenUpByLeader(term: UInt64, index: UInt64) { notice = Notice(term: term, index: index) }

    func isRoundDue(at now: ClockStamp) -> Bool { followsLeader && roundAskedAt.map { now.since($0) >= Self.roundInterval } ?? true }

    /// A round that began after this instant shows that nobody else leads before it (RA7).
    mutating func beginRound(context: UInt64, now: ClockStamp) {
        roundAskedAt = now
        // Limit: rounds of this term that are not complete; an old one would only prove less.
        if rounds.count >= 16, let oldest = rounds.keys.min() { rounds[oldest] = nil }
        rounds[context] = now
    }

    /// Returns whether the round was one of the address's.
    mutating func finishRound(context: UInt64, confirmed: Bool) -> Bool {
        guard let began = rounds.removeValue(forKey: context) else { return false }
        if confirmed { lease.completedRound(began: began) }
        return true
    }

    // MARK: Handing over

    mutating func beginHandOver(to target: ServerID?, reply: UInt64?, now: ClockStamp, effects: inout [NodeEffect]) {
        issue(.drop(reason: "Raft leadership is being transferred"), effects: &effects)
        handOver = HandOver(target: target, reply: reply, since: now, order: order?.number ?? 0)
    }

    /// - Returns: The transfer that waits no longer, and whether the successor may take the address at once.
    mutating func finishHandOverIfDue(isLeader: Bool, isReady: Bool, now: ClockStamp) -> (handOver: HandOver, notifiesSuccessor: Bool)? {
        guard let pending = handOver else { return nil }
        let isRemoved: Bool = isGone(since: pending.order)
        guard isRemoved || !isLeader || now.since(pending.since) >= Self.removalLimit else { return nil }
        handOver = nil
        return (pending, isRemoved && isReady && lease.isEntitled(at: now))
    }

    mutating func giveUp(lastIndex: LogIndex) {
        lease.giveUp()
        givenUpAt = lastIndex
    }

    /// The transfer failed: once an entry is committed that the successor had not, its notice is worth nothing any more.
    mutating func takeBackIfTransferFailed(raft: inout RaftNode) {
        guard lease.isGivenUp, let index = givenUpAt, raft.role == .leader, !raft.isTransferring
        else { return }
        if raft.commitIndex > index {
            lease.takeBack()
            givenUpAt = nil
        } else if raft.lastIndex == index {
            raft.proposeEmpty()
        }
    }
}
