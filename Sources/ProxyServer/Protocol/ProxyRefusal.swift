import AccessRules
import NIOCore

/// The last thing the proxy says to a client: a PostgreSQL `ErrorResponse` (PX6).
///
/// libpq goes on to the next host of its list for 57P03 only, so that is the code wherever another node could help.
package struct ProxyRefusal: Error, Sendable, Hashable {
    package var state: SQLState
    package var message: String
    package var hint: String

    package enum SQLState: String, Sendable, Hashable {
        case cannotConnectNow = "57P03"
        case adminShutdown = "57P01"
        case connectionFailure = "08006"
        case outcomeUnknown = "08007"
        case cannotReachServer = "08001"
        case protocolViolation = "08P01"
        case invalidAuthorization = "28000"
        case invalidPassword = "28P01"
        case tooManyConnections = "53300"
    }

    static func noPrimary(_ reason: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "no primary is available: \(reason)",
            hint: "Try again in a moment; `pgbastion status` shows what the cluster waits for.")
    }
    static func holdOver(after seconds: Int64) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "the switchover did not end within \(seconds) s",
            hint: "Try again in a moment; `pgbastion status` shows the operation.")
    }
    static func roleChange(_ why: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .adminShutdown, message: "terminating connection: \(why)",
            hint: "Reconnect; the proxy routes new sessions to the current server.")
    }
    static func draining(_ why: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .adminShutdown, message: "terminating connection: \(why)",
            hint: "Reconnect; if this node does not come back, use another one.")
    }
    static let stopping = ProxyRefusal(
        state: .cannotConnectNow, message: "the proxy of this node is stopping", hint: "Connect through another node.")
    static func serverLost(_ node: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .connectionFailure, message: "the connection to server \"\(node)\" was lost",
            hint: "Reconnect; a statement without a response may or may not have been executed.")
    }
    static let notReplicated: ProxyRefusal = ProxyRefusal(
        state: .outcomeUnknown, message: "terminating connection: the synchronous replicas have not confirmed the transaction",
        hint: "It may be committed on the primary, and lost in a failover. Check the outcome before repeating it.")
    static let cutOff: ProxyRefusal = ProxyRefusal(
        state: .cannotConnectNow, message: "cannot stream changes: this node hears neither from the Raft leader nor from the replicas",
        hint: "Connect through another node.")
    static func unreachable(_ node: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "could not connect to server \"\(node)\"",
            hint: "Try again in a moment; `pgbastion status` shows the state of the server.")
    }
    static func ownAddress(_ node: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotReachServer,
            message: "cannot route to server \"\(node)\": its address is a port of this proxy",
            hint: "Give PostgreSQL and the proxy different ports (`postgresql.port`, `proxy.primary_port`).")
    }
    static func tooMany(_ limit: Int) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "the proxy has reached its limit of \(limit) sessions",
            hint: "Close sessions, or connect through another node.")
    }
    static func malformed(_ why: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .protocolViolation, message: "invalid startup packet: \(why)",
            hint: "This port speaks the PostgreSQL protocol, version 3.")
    }

    static let missingProxyHeader = ProxyRefusal(
        state: .protocolViolation, message: "expected a PROXY protocol header",
        hint: "This address is in `proxy.load_balancers`; make the load balancer send the header.")
    static let daemonAway = ProxyRefusal(
        state: .cannotConnectNow, message: "the daemon of this node is not running", hint: "Connect through another node.")
    static func loginTimedOut(after seconds: Int64) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "the login did not finish within \(seconds) s",
            hint: "Try again; `pgbastion status` shows the state of the server.")
    }
    static func noAnswer(from node: String, after seconds: Int64) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "server \"\(node)\" did not answer within \(seconds) s",
            hint: "Try again; `pgbastion status` shows the state of the server.")
    }
    /// - Parameter what: What the server's node did not tell.
    static func lookupFailed(of what: String, on node: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotConnectNow, message: "could not get \(what) from node \"\(node)\"",
            hint: "Try again in a moment; `pgbastion status` shows the state of the node.")
    }
    /// - Parameter message: As PostgreSQL words it.
    static func notAdmitted(_ message: String) -> ProxyRefusal {
        ProxyRefusal(state: .invalidAuthorization, message: message, hint: "`pgbastion hba test` shows the rule that decides.")
    }
    static func unsupportedMethod(_ method: String) -> ProxyRefusal { notAdmitted(LoginMethod.unsupported(method: method)) }
    static func forbiddenTLS(on node: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .invalidAuthorization, message: "server \"\(node)\" does not allow this TLS version or cipher",
            hint: "See its ssl_min_protocol_version, ssl_max_protocol_version and ssl_ciphers.")
    }
    /// - Parameter outcome: What became of the wait for a slot.
    static func serverFull(_ node: String, outcome: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .tooManyConnections, message: "sorry, too many clients already on server \"\(node)\": \(outcome)",
            hint: "Close sessions, raise max_connections, or put PgBouncer in front of the proxy.")
    }
    static func doubtAfterMove(_ reason: String) -> ProxyRefusal { roleChange("the session cannot continue after a switchover: \(reason)") }
    static func wrongPassword(user: String) -> ProxyRefusal {
        ProxyRefusal(state: .invalidPassword, message: "password authentication failed for user \"\(user)\"", hint: "")
    }
    static let malformedPassword = ProxyRefusal(state: .protocolViolation, message: "malformed authentication message", hint: "")
    static func insecureServer(_ node: String, problem: String) -> ProxyRefusal {
        ProxyRefusal(
            state: .cannotReachServer, message: "cannot secure the connection to server \"\(node)\": \(problem)",
            hint: "`pgbastion doctor security` shows the TLS state of the servers.")
    }
    static func notMoved(_ reason: String) -> ProxyRefusal { roleChange("the session cannot move to the new primary: \(reason)") }

    /// The same for a client that was not let in yet.
    var beforeLogin: ProxyRefusal {
        var refusal = self
        refusal.state = .cannotConnectNow
        return refusal
    }

    /// The same while a statement is with the server: 57P01 would say that it was rolled back.
    var withUnknownOutcome: ProxyRefusal {
        guard state == .adminShutdown else { return self }
        var refusal = self
        refusal.state = .outcomeUnknown
        refusal.hint = "Reconnect; a statement without a response may or may not have been executed."
        return refusal
    }

    /// - Source: PostgreSQL manual, "Message Formats" (ErrorResponse) and "Error and Notice Message Fields".
    var encoded: ByteBuffer {
        let fields: [(Character, String)] = [("S", "FATAL"), ("V", "FATAL"), ("C", state.rawValue), ("M", message), ("H", hint)]
        let text: String = fields.filter { !$1.isEmpty }.map { "\($0)\($1)\0" }.joined() + "\0"
        return ByteBuffer(messages: [Message(kind: Message.Backend.error, body: ByteBuffer(string: text))])
    }
}
