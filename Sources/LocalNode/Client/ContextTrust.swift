import ClusterModel
import Glibc
import HTTPAPI
import Host

/// Whom a context believes: the servers are asked what they show, and what a person compared is kept beside the contexts.
package enum ContextTrust {
    /// Limit: for the handshake with one server.
    private static let limit: Duration = .seconds(5)

    /// An authority that nobody on this machine vouches for.
    package struct Stranger: Sendable {
        package var fingerprint: String
        /// Where it was shown: `https://10.0.1.1:8080 (node1, 10.0.1.1)`
        package var places: [String]
        package var pem: String
    }

    package struct Survey: Sendable {
        package var strangers: [Stranger] = []
        /// `https://10.0.1.1:8080: connection refused`
        package var unreachable: [String] = []
    }

    /// Asks each `https` address what it shows.
    ///
    /// - Parameter believesNobody: Also authorities of the system count as strangers.
    package static func survey(_ addresses: [String], believesNobody: Bool = false) async throws(BastionError) -> Survey {
        var survey = Survey()
        for endpoint in try secure(addresses) {
            switch await ServerTrust.look(at: endpoint, believesNobody: believesNobody, limit: limit) {
            case .believed: continue
            case .unreachable(let reason): survey.unreachable.append("\(endpoint): \(reason)")
            case .unknown(let authority, _):
                let place = "\(endpoint) (\(authority.names.joined(separator: ", ")))"
                if let index = survey.strangers.firstIndex(where: { $0.fingerprint == authority.fingerprint }) {
                    survey.strangers[index].places.append(place)
                } else {
                    survey.strangers.append(Stranger(fingerprint: authority.fingerprint, places: [place], pem: authority.pem))
                }
            }
        }
        // One file has everybody whom a context believes.
        guard !believesNobody, !survey.strangers.isEmpty else { return survey }
        return try await self.survey(addresses, believesNobody: true)
    }

    /// The file of a context's authorities; nil when there is no place for contexts.
    package static func file(_ name: String, contexts path: String?) -> String? {
        path.map { $0.split(separator: "/").dropLast().map { "/" + $0 }.joined() + "/authorities/\(name).pem" }
    }

    /// Keeps authorities for a context, and tries each address with them.
    ///
    /// - Throws: `precondition_failed` when a server's certificate is not one for its address; nothing is kept then.
    package static func keep(_ strangers: [Stranger], in file: String, for addresses: [String]) async throws(BastionError) {
        try ContextFile.write(strangers.map(\.pem).joined(), to: file)
        for endpoint in try secure(addresses) {
            guard case .unknown(_, let reason) = await ServerTrust.look(at: endpoint, authorityFile: file, limit: limit) else { continue }
            forget(file)
            throw BastionError(
                .preconditionFailed, "the certificate of \(endpoint) cannot be used", detail: reason,
                hint: "use an address that the certificate covers")
        }
    }

    package static func forget(_ file: String) { FileEntry(file).delete() }

    /// A fingerprint as the program writes it.
    ///
    /// - Throws: `usage`.
    package static func fingerprint(_ text: String) throws(BastionError) -> String {
        if let fingerprint = ServerTrust.fingerprint(typed: text) { return fingerprint }
        throw BastionError(
            .usage, "\"\(text.prefix(100))\" is not a SHA-256 fingerprint", hint: "`pgbastion doctor security` on a member shows it")
    }

    private static func secure(_ addresses: [String]) throws(BastionError) -> [Endpoint] {
        var endpoints: [Endpoint] = []
        for address in addresses {
            let endpoint = try Endpoint(address)
            if case .https = endpoint { endpoints.append(endpoint) }
        }
        return endpoints
    }
}
