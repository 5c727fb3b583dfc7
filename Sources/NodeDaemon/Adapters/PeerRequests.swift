import AccessRules
import ClusterModel
import FoundationEssentials
import PostgresControl

/// What nodes ask each other beside the core's messages, over the request lane of the peer transport.
enum PeerQuestion: Codable, Sendable {
    /// A client's change for the leader.
    case change(ClusterRequest, RequestMetadata)
    /// What the leader would say to a change; a release that does not know it refuses to read it, and changes nothing.
    case rehearse(ClusterRequest, RequestMetadata)
    /// The generated passwords of the service roles, for a registered member that joins (AG23).
    case secrets(MemberID)
    /// Something this one node is to do or to tell.
    case ask(NodeRequest, RequestMetadata)
    /// The access rules in force on the node's server.
    case serverAccess
    /// For the proxy of a member that has proven the cluster secret. Not a `NodeRequest`, so that no operation can ask it.
    case credentials(role: String)
    /// Connection slots on the node's server, for the proxy of a member.
    case slots(connecting: Int, reserve: Int)
    /// For the proxy of a member, too.
    case commits(CommitQuestion.Subject)
}

enum PeerAnswer: Codable, Sendable {
    case reply(ClusterReply)
    case secrets(PostgresSecrets)
    case asked(NodeReply)
    case serverAccess(PublishedAccess)
    case credentials(RoleCredentials)
    case slots(SlotGrant?)
    case commits(CommitAnswer?)
    case refused(BastionError)
}
