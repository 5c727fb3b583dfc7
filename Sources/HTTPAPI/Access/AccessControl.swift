import ClusterModel
import FoundationEssentials
import Secrecy

/// Who may do what: the tokens, and how often somebody may try.
package struct AccessControl: Sendable {
    package enum Need: Sendable, Hashable {
        case probe
        /// Nothing on loopback, unless `api.protect_reads` is set; else any token.
        case localRead
        /// A token of at least this role, or the unix socket.
        case role(TokenRole)
    }

    /// A named token of the cluster; its value is known by digest only.
    package struct NamedToken: Sendable, Hashable {
        package var name: String
        package var role: TokenRole
        /// SHA-256 in hexadecimal.
        package var digest: String
        package init(name: String, role: TokenRole, digest: String) {
            self.name = name
            self.role = role
            self.digest = digest
        }
    }

    /// Who was let in.
    package struct Admission: Sendable, Hashable {
        /// For the audit log.
        package var actor: String
        package var role: TokenRole
        /// Came over TCP without a token.
        var isAnonymous: Bool = false
    }

    private let token: @Sendable () -> [UInt8]?
    private let named: @Sendable () async -> [NamedToken]
    private let protectReads: @Sendable () -> Bool
    private let changes: RateLimiter
    private let failures: RateLimiter

    /// - Parameters:
    ///   - token: `api.auth_token` at this moment, an admin's; nil or empty: none.
    ///   - named: The cluster's named tokens at this moment.
    package init(
        token: @escaping @Sendable () -> [UInt8]?, named: @escaping @Sendable () async -> [NamedToken] = { [] },
        protectReads: @escaping @Sendable () -> Bool = { false },
        changes: RateLimiter = RateLimiter(), failures: RateLimiter = RateLimiter()
    ) {
        self.token = token
        self.named = named
        self.protectReads = protectReads
        self.changes = changes
        self.failures = failures
    }

    /// - Parameter isChange: Counts against the limit of changes.
    /// - Throws: `invalid_request` for a token in clear text beyond loopback and `rate_limited` (H03), both before the token is
    ///   looked at; `unauthenticated` or `forbidden` (H02).
    func admit(_ request: APIRequest, as need: Need, isChange: Bool = false) async throws(BastionError) -> Admission {
        guard case .address(let address) = request.peer else {
            return Admission(actor: request.peer.actor(request.header("x-pgbastion-sudo-user")), role: .admin)
        }
        let isLoopback: Bool = IPHost(address)?.isLoopback == true
        let authorization: String? = request.header("authorization")
        if authorization == nil, need == .probe || (need == .localRead && isLoopback && !protectReads()) {
            return Admission(actor: address, role: .read, isAnonymous: true)
        }
        guard isLoopback || request.isEncrypted else {
            throw request.plainRefusal("beyond loopback, plain HTTP serves only probes that carry no API token")
        }
        // No token is guessed here, so it does not count against the limits that an address shares with its other users.
        guard let authorization else { throw BastionError(.unauthenticated, "authorization required") }
        if isChange, !changes.take(address) { throw tooMany("changes") }
        if !failures.has(address) { throw tooMany("failed authentications") }
        guard let presented = AccessControl.presentedToken(authorization) else {
            return try refuse(address, .unauthenticated, "invalid authorization format, expected Bearer token")
        }
        guard let found = AccessControl.owner(of: presented, own: token() ?? [], others: await named()) else {
            return try refuse(address, .forbidden, "invalid token")
        }
        let admission = Admission(actor: found.name.map { "token \($0) from \(address)" } ?? "token from \(address)", role: found.role)
        if case .role(let least) = need { try admission.require(least) }
        return admission
    }

    private func refuse(_ address: String, _ code: ErrorCode, _ message: String) throws(BastionError) -> Admission {
        guard failures.take(address) else { throw tooMany("failed authentications") }
        throw BastionError(code, message)
    }

    private func tooMany(_ what: String) -> BastionError {
        BastionError(
            .rateLimited, "too many \(what) from this address",
            detail: "Allowed are \(RateLimiter.burst) at once and \(RateLimiter.perSecond) per second.")
    }

    /// Q04: a bearer token, or the password of Basic authentication (RFC 7617) with any user name; nil for anything else.
    private static func presentedToken(_ header: String) -> [UInt8]? {
        let scheme: Substring = header.prefix { $0 != " " }
        let credentials: Substring = header.dropFirst(scheme.count).drop { $0 == " " }
        switch scheme.lowercased() {
        case "bearer": return Array(credentials.utf8)
        case "basic":
            guard let pair = Data(base64Encoded: String(credentials)), let colon = pair.firstIndex(of: UInt8(ascii: ":")) else {
                return nil
            }
            return Array(pair[colon...].dropFirst())
        default: return nil
        }
    }

    /// H04: digests are compared, all bytes of all of them, so that time tells nothing of any token.
    private static func owner(
        of presented: [UInt8], own: [UInt8], others: [NamedToken]
    ) -> (name: String?, role: TokenRole)? {
        let digest = TokenMint.digestBytes(presented)
        var found: (name: String?, role: TokenRole)?
        for other in others where SecretBytes.areEqual(digest, Array(other.digest.utf8)) { found = (other.name, other.role) }
        if !own.isEmpty, SecretBytes.areEqual(digest, TokenMint.digestBytes(own)) { found = (nil, .admin) }
        return found
    }
}

extension AccessControl.Admission {
    /// - Throws: `forbidden`: the token is good, but not for this.
    func require(_ least: TokenRole) throws(BastionError) {
        guard role < least else { return }
        throw BastionError(
            .forbidden, "a token with role \"\(role.rawValue)\" may not do this",
            detail: "It needs role \"\(least.rawValue)\".", hint: "use a token with that role, or the unix socket")
    }
}
