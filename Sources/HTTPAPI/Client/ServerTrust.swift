import ClusterModel
import Secrecy

/// Whether servers show certificates that can be believed, and what a person is told when they do not.
package enum ServerTrust {
    /// Who signed a server's certificate, as the server shows it.
    package struct Authority: Sendable, Hashable {
        /// SHA-256, as `openssl x509 -fingerprint -sha256` writes it.
        package var fingerprint: String
        package var pem: String
        /// Whom the server's own certificate is for.
        package var names: [String]
    }

    package enum Finding: Sendable {
        /// The certificate is one for this address, and comes from somebody who is believed.
        case believed
        case unknown(Authority, reason: String)
        case unreachable(String)
    }

    /// Shakes hands with a server; no token goes there.
    ///
    /// - Parameters:
    ///   - authorityFile: Whom to believe; nil: the system's authorities.
    ///   - believesNobody: Only to see what the server shows.
    package static func look(
        at endpoint: Endpoint, authorityFile: String? = nil, believesNobody: Bool = false, limit: Duration
    ) async -> Finding {
        var settings = ClientSettings(endpoints: [endpoint], authorityFile: authorityFile, connectTimeout: limit, maximumAnswer: 1 << 20)
        settings.believesNobody = believesNobody
        do throws(ExchangeFailure) {
            let exchange = HTTPExchange(deadline: ContinuousClock().now.advanced(by: limit), settings: settings)
            _ = try await exchange.run(ClientRequest(method: "GET", path: "/livez"), to: endpoint)
            return .believed
        } catch {
            // What was sent went out after the handshake.
            if error.wasSent, !error.isDeadline { return .believed }
            guard let own = error.shown.first, let last = error.shown.last else { return .unreachable(error.reason) }
            return .unknown(Authority(fingerprint: last.fingerprint, pem: last.pem, names: own.names), reason: error.reason)
        }
    }

    /// The authority at the end of a chain in a PEM file; nil when the file cannot be read.
    package static func fingerprint(ofLastIn path: String) -> String? {
        do throws(TLSError) { return try Certificate.read(path).last?.fingerprint } catch { return nil }
    }

    /// `text` in one form, with or without colons and in any case; nil: it is no SHA-256.
    package static func fingerprint(typed text: String) -> String? { Certificate.fingerprint(typed: text) }

    /// Why the chain was refused, with what it shows and what was expected.
    static func reason(_ error: TLSError, believed file: String?) -> String {
        guard let authority = error.shown.last else { return error.description }
        let text = "\(error); its CA has SHA-256 \(authority.fingerprint)"
        guard let file else { return text }
        do throws(TLSError) {
            let known = try Certificate.read(file).map { $0.fingerprint }
            if known.contains(authority.fingerprint) { return text }
            return "\(text), but the trusted CA has SHA-256 \(known.joined(separator: " or "))"
        } catch {
            // A folder of certificates has no one fingerprint.
            return text
        }
    }

    static func hint(believed file: String?) -> String {
        guard file != nil else {
            return "pass the CA certificate with --ca, or verify and store it with `pgbastion context add`"
        }
        return "`pgbastion doctor security` on the node shows its CA; if that was changed on purpose, remove the context "
            + "and add it again, or give the new certificate with --ca"
    }
}
