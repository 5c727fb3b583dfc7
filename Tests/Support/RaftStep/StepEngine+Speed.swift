import ClusterModel
import RaftCore

/// What benchmarks ask for: much work in one command, so that little time goes into talking about it.
extension StepEngine {
    /// Limits: what one command may ask for.
    private static let mostEntries = 10_000_000
    private static let mostBytes = 64 * 1024
    private static let mostMessages = 1_000_000_000
    private static let proposalsAtOnce = 1000

    /// `entries` proposals of `bytes` each, to a leader that is the only voter of its cluster. What was applied is not told.
    mutating func fill(_ arguments: StepArguments) throws(StepRefusal) {
        let id = try runningNode(arguments)
        var left = try arguments.number("entries", default: 1, in: 1...Self.mostEntries)
        let payload = [UInt8](repeating: UInt8(ascii: "."), count: try arguments.number("bytes", default: 100, in: 0...Self.mostBytes))
        while left > 0 {
            let (count, before) = (min(left, Self.proposalsAtOnce), nodes[id]?.raft?.appliedIndex)
            try drive(id) { raft in for _ in 0..<count { _ = raft.propose(payload) } }
            reply = StepReply()
            guard let before, nodes[id]?.raft?.appliedIndex == before + count else { throw .senseless }
            left -= count
        }
        show(id)
    }

    /// Three nodes of their own, in memory, hand each other `messages`.
    mutating func storm(_ arguments: StepArguments) throws(StepRefusal) {
        var storm = MessageStorm()
        let wanted = try arguments.number("messages", default: 1_000_000, in: 1...Self.mostMessages)
        guard storm.run(messages: wanted) else { throw .senseless }
        reply.own["messages"] = .integer(storm.delivered)
        reply.own["commits"] = .integer(storm.committed.number)
    }
}

/// Three Raft nodes without disk and network: one proposes an entry whenever all messages are delivered.
struct MessageStorm {
    private static let entriesKept = 1024
    private var nodes: [RaftNode]
    private var underWay: [RaftMessage] = []
    private let payload = [UInt8](repeating: UInt8(ascii: "."), count: 100)
    private(set) var delivered = 0
    var committed: LogIndex { nodes[0].commitIndex }

    init() {
        let voters = (1...3).map { ServerID($0) }
        nodes = voters.map {
            RaftNode(
                id: $0, settings: RaftSettings(), durable: DurableState(), initialMembership: Membership(voters: voters),
                seed: UInt64($0.number))
        }
    }

    /// false when the cluster came to a standstill.
    mutating func run(messages wanted: Int) -> Bool {
        nodes[0].campaign()
        carryOut(0)
        while delivered < wanted {
            if underWay.isEmpty {
                guard case .success = nodes[0].propose(payload) else { return false }
                carryOut(0)
            }
            let batch = underWay
            underWay.removeAll(keepingCapacity: true)
            for message in batch {
                let receiver = message.to.number - 1
                nodes[receiver].step(message)
                carryOut(receiver)
            }
            delivered += batch.count
        }
        return true
    }

    private mutating func carryOut(_ number: Int) {
        while true {
            let ready = nodes[number].ready()
            if ready.isEmpty { break }
            underWay += ready.messages
            if let batch = ready.persist { nodes[number].persisted(through: batch.number) }
        }
        let applied = nodes[number].appliedIndex
        if applied.number - (nodes[number].snapshot?.index.number ?? 0) >= 2 * Self.entriesKept {
            _ = nodes[number].compact(through: applied, data: [], keeping: Self.entriesKept)
        }
    }
}
