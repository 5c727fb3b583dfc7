import ClusterModel
import FailoverCore
import LocalNode
import RaftIO

/// What the answers of the other members say together, before a Raft directory is replaced on the strength of their silence.
///
/// "Gone" is proven only when every member of the list has an address, every address was asked, and nobody is there. Whatever
/// does not fit together is a doubt, and a doubt refuses.
struct MemberSurvey {
    var answers: [MemberProbe.Answer]
    /// The cluster of the directory or archive.
    var cluster: ClusterID?
    /// Who has to be accounted for, this node left out.
    var members: [String]

    /// One sentence each; empty when everything fits together.
    var doubts: [String] {
        var found: [String] = []
        for member in members where !isKnown(member) { found.append("no address of its own is known for node \"\(member)\"") }
        for answer in answers {
            let place = answer.address.name.map { "node \"\($0)\" at \(answer.address.description)" } ?? answer.address.description
            if let doubt = answer.doubt {
                found.append("\(place) accepts connections but failed member authentication: \(doubt)")
            }
            guard let hello = answer.hello, let expected = answer.address.name?.rawValue, members.contains(expected) else { continue }
            if hello.clusterID == cluster, hello.nodeName.rawValue != expected {
                found.append("the address of \(place) is used by node \"\(hello.nodeName)\"")
            }
            if let other = hello.clusterID, other != cluster {
                found.append("\(place) runs as a member of another cluster, \(other.short)")
            }
        }
        return found
    }

    private func isKnown(_ member: String) -> Bool {
        answers.contains { $0.address.name?.rawValue == member || ($0.belongs(to: cluster) && $0.hello?.nodeName.rawValue == member) }
    }

    /// - Throws: `member_unclear`, which a person who knows better can override.
    static func refuse(_ doubts: [String], _ remedy: String) throws(BastionError) {
        guard let first = doubts.first else { return }
        throw refusal(
            .preconditionFailed, "member_unclear", "whether the other members are gone is not clear: \(first)",
            detail: doubts.count > 1 ? doubts.dropFirst().joined(separator: "; ") : nil,
            hint: "check that machine and retry, \(remedy)", overridable: true)
    }
}
