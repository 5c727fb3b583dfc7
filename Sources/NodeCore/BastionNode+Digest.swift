import ClusterModel
import Digests
import FailoverCore
import RaftCore

/// CS6: all members compute a digest of the state at the same indexes, and the leader compares them.
extension BastionNode {
    /// The digest of the state at the last mark this node passed.
    package var stateMark: StateMark? { stateMarks.latest }

    mutating func markState(at index: LogIndex) {
        if StateMarkTracker.isPeriodicMark(index) { digestState(at: index.rawValue) }
    }

    private mutating func digestState(at number: UInt64) {
        // Limit: encoding takes longer than a tick may be late, so the shell does it.
        effects.append(.digest(state, index: number))
    }

    /// `agree disagree unknown`: digests of one index, of members of one release.
    var digestAgreement: String {
        let others = reports.byNode.values.filter { $0.report.node != identity.name && $0.report.version == identity.version }
        guard let own = stateMark else { return "unknown" }
        let marks = others.compactMap(\.report.stateMark).filter { $0.index == own.index }
        if marks.contains(where: { $0.sha256 != own.sha256 }) { return "disagree" }
        return marks.count == state.memberNodes.count - 1 ? "agree" : "unknown"
    }

    mutating func noteDisagreement() {
        let disagrees = digestAgreement == "disagree"
        guard stateMarks.recordComparison(isMismatch: disagrees) else { return }
        measure(.digestMismatch(disagrees))
        guard disagrees, let own = stateMark else { return }
        let names = reports.byNode.values.filter { $0.report.stateMark?.index == own.index && $0.report.stateMark?.sha256 != own.sha256 }
            .map(\.report.node.rawValue).sorted().joined(separator: ", ")
        log(
            .error, "state_digest_mismatch", "the replicated state of \(names) differs from the leader's at index \(own.index)",
            ["rule": "CS6", "index": "\(own.index)"])
        propose(
            .appendDecision(
                DecisionRecord(
                    at: wallTime, kind: "state.digest_mismatch", rules: ["CS6"],
                    text: "the state of \(names) differs from the leader's at index \(own.index)")))
    }
}

/// The state of an archive, and what stood around it at that index.
package struct ArchivedSnapshot: Sendable {
    package struct Member: Sendable, Hashable {
        package var name: NodeName
        /// `host:port` of Raft.
        package var address: String
        package var suffrage: PeerView.Suffrage
        package init(name: NodeName, address: String, suffrage: PeerView.Suffrage) {
            self.name = name
            self.address = address
            self.suffrage = suffrage
        }
    }
    package var id: String
    package var state: ClusterState
    package var index: UInt64
    /// Of the entry at `index`.
    package var term: UInt64
    /// Of the configuration entry in force.
    package var configIndex: UInt64
    /// In order of their names.
    package var members: [Member]
}

/// Archives: a mark in the log, the digest of every node at its index, and the state of one.
extension BastionNode {
    /// The digest at the mark of this index; nil: not, or not yet, known.
    package func mark(at index: UInt64) -> StateMark? { stateMarks.mark(at: index) }

    mutating func passMark(_ id: String, at index: LogIndex) {
        digestState(at: index.rawValue)
        if stateMarks.removeAwaitedArchive(id: id) { handOutState(id, at: index) }
    }

    /// - Parameter index: Of the entry that was applied last.
    mutating func handOutState(_ id: String, at index: LogIndex) {
        effects.append(
            .archive(
                ArchivedSnapshot(
                    id: id, state: state, index: index.rawValue, term: appliedTerm.rawValue,
                    configIndex: appliedMembership.index.rawValue, members: appliedMembership.archivedMembers(state: state))))
    }
}

extension StateCodec {
    /// SHA-256 of the state in canonical JSON: that of member `state/fsm.json` of an archive of it.
    package static func digest(of state: ClusterState) throws -> String { SHA256.hex(try canonical(state)) }

    package static func canonical(_ state: ClusterState) throws -> [UInt8] { try ArchivedState(state).canonicalBytes }
}
