import Digests
import FoundationEssentials
import NIOCore
import Secrecy

/// SCRAM-SHA-256 as PostgreSQL speaks it.
///
/// - Source: RFC 5802; PostgreSQL manual, "SASL Authentication".
enum Scram {
    static let mechanism: String = "SCRAM-SHA-256"
    static let boundMechanism: String = "SCRAM-SHA-256-PLUS"
    fileprivate static let boundHeader: String = "p=tls-server-end-point,,"

    /// A role's password as `pg_authid` stores it.
    struct Verifier {
        /// `s=SALT,i=ITERATIONS`, the end of a server-first-message.
        let parameters: String
        fileprivate let storedKey: [UInt8]
        fileprivate let serverKey: [UInt8]

        init?(_ text: String) {
            let parts: [Substring] = text.split { $0 == "$" || $0 == ":" }
            guard parts.count == 5, parts[0] == mechanism, let stored = decode(parts[3].utf8), let server = decode(parts[4].utf8),
                stored.count == 32
            else { return nil }
            (parameters, storedKey, serverKey) = ("s=\(parts[2]),i=\(parts[1])", stored, server)
        }

        /// Whether the server's challenge was made from this verifier.
        func belongs(toServerFirst message: [UInt8]) -> Bool {
            let start: Int = message.count - parameters.utf8.count
            return start > 0 && message[start - 1] == UInt8(ascii: ",") && message[start...].elementsEqual(parameters.utf8)
        }
    }

    /// What a successful exchange reveals. It logs in as the role until its password is set again.
    struct Keys {
        fileprivate let clientKey: [UInt8]
        fileprivate let serverKey: [UInt8]

        /// Keys that no server accepts.
        static func random() -> Keys { Keys(clientKey: SecretBytes.random(count: 32), serverKey: SecretBytes.random(count: 32)) }
    }

    static func offer(canBind: Bool) -> Message {
        .authentication(Message.Authentication.sasl, data: Array(((canBind ? "\(boundMechanism)\0" : "") + "\(mechanism)\0\0").utf8))
    }

    static func isOffered(in request: Message) -> Bool {
        request.authenticationData.split(separator: 0).contains { $0.elementsEqual(mechanism.utf8) }
    }

    static func makeNonce() -> [UInt8] { encode(SecretBytes.random(count: 18)) }
    static func encode(_ bytes: [UInt8]) -> [UInt8] { Array(Data(bytes).base64EncodedData()) }
    fileprivate static func decode(_ text: some Sequence<UInt8>) -> [UInt8]? { Data(base64Encoded: Data(text)).map { Array($0) } }

    fileprivate static func attribute(_ name: Unicode.Scalar, in message: [UInt8]) -> [UInt8]? {
        var start: Int = 0
        while start + 1 < message.count {
            let end: Int = message[start...].firstIndex(of: UInt8(ascii: ",")) ?? message.count
            if message[start] == UInt8(ascii: name), message[start + 1] == UInt8(ascii: "=") { return Array(message[(start + 2)..<end]) }
            start = end + 1
        }
        return nil
    }

    fileprivate static func authMessage(_ parts: [UInt8]...) -> [UInt8] {
        parts.dropFirst().reduce(into: parts.first ?? []) { message, part in
            message.append(UInt8(ascii: ","))
            message += part
        }
    }

    fileprivate static func mask(_ value: [UInt8], storedKey: [UInt8], authMessage: [UInt8]) -> [UInt8] {
        zip(value, HMAC.code(of: authMessage, key: storedKey)).map { $0 ^ $1 }
    }

    fileprivate static func serverFinal(serverKey: [UInt8], authMessage: [UInt8]) -> [UInt8] {
        Array("v=".utf8) + encode(HMAC.code(of: authMessage, key: serverKey))
    }
}

/// The server's part of one exchange.
struct ScramServer {
    let clientNonce: [UInt8]
    private let clientFirstBare: [UInt8]
    private let expectedBinding: [UInt8]

    /// nil if the SASLInitialResponse is malformed, or if it shows that somebody removed channel binding from the offer.
    ///
    /// - Parameter binding: Of the TLS connection to the client, if channel binding was offered.
    init?(initialResponse: Message, binding: [UInt8]?) {
        var body: ByteBuffer = initialResponse.body
        guard let mechanism = body.readNullTerminatedString(), let length = body.readInteger(as: Int32.self), length == body.readableBytes
        else { return nil }
        let isBound: Bool = mechanism == Scram.boundMechanism && binding != nil
        let headers: [String] = isBound ? [Scram.boundHeader] : binding == nil ? ["n,,", "y,,"] : ["n,,"]
        guard isBound || mechanism == Scram.mechanism, let header = headers.first(where: { body.readableBytesView.starts(with: $0.utf8) })
        else { return nil }
        clientFirstBare = Array(body.readableBytesView.dropFirst(header.utf8.count))
        guard let nonce = Scram.attribute("r", in: clientFirstBare), !nonce.isEmpty else { return nil }
        clientNonce = nonce
        expectedBinding = Scram.encode(Array(header.utf8) + (isBound ? binding ?? [] : []))
    }

    /// - Returns: The keys and the server-final-message; nil unless the client knows the password and sees this TLS connection.
    func verify(clientFinal: [UInt8], serverFirst: [UInt8], verifier: Scram.Verifier) -> (keys: Scram.Keys, serverFinal: [UInt8])? {
        guard let comma = clientFinal.lastIndex(of: UInt8(ascii: ",")) else { return nil }
        let withoutProof: [UInt8] = Array(clientFinal[..<comma])
        guard let proof = Scram.attribute("p", in: Array(clientFinal[comma...])).flatMap(Scram.decode), proof.count == 32,
            Scram.attribute("c", in: withoutProof) == expectedBinding,
            Scram.attribute("r", in: withoutProof) == Scram.attribute("r", in: serverFirst)
        else { return nil }
        let message: [UInt8] = Scram.authMessage(clientFirstBare, serverFirst, withoutProof)
        let clientKey: [UInt8] = Scram.mask(proof, storedKey: verifier.storedKey, authMessage: message)
        guard SecretBytes.areEqual(SHA256.hash(clientKey), verifier.storedKey) else { return nil }
        let keys: Scram.Keys = Scram.Keys(clientKey: clientKey, serverKey: verifier.serverKey)
        return (keys, Scram.serverFinal(serverKey: verifier.serverKey, authMessage: message))
    }
}

/// The client's part of one exchange, with keys in place of a password.
struct ScramClient {
    private let nonce: [UInt8]
    private let binding: [UInt8]?

    /// - Parameter binding: Of the TLS connection to the server. It is used whatever the server offers.
    init(nonce: [UInt8], binding: [UInt8]?) {
        self.nonce = nonce
        self.binding = binding
    }

    private var header: [UInt8] { Array((binding == nil ? "n,," : Scram.boundHeader).utf8) }
    private var firstBare: [UInt8] { Array("n=,r=".utf8) + nonce }

    var initialResponse: Message {
        Message(kind: Message.Frontend.password) { body in
            body.writeNullTerminatedString(binding == nil ? Scram.mechanism : Scram.boundMechanism)
            body.writeInteger(Int32(header.count + firstBare.count))
            body.writeBytes(header + firstBare)
        }
    }

    /// - Returns: The client-final-message, and the server-final-message that proves the server; nil for a foreign nonce.
    func respond(serverFirst: [UInt8], keys: Scram.Keys) -> (response: Message, serverFinal: [UInt8])? {
        guard let fullNonce = Scram.attribute("r", in: serverFirst), fullNonce.starts(with: nonce) else { return nil }
        let withoutProof: [UInt8] = Array("c=".utf8) + Scram.encode(header + (binding ?? [])) + Array(",r=".utf8) + fullNonce
        let message: [UInt8] = Scram.authMessage(firstBare, serverFirst, withoutProof)
        let proof: [UInt8] = Scram.mask(keys.clientKey, storedKey: SHA256.hash(keys.clientKey), authMessage: message)
        let response: Message = .password(withoutProof + Array(",p=".utf8) + Scram.encode(proof))
        return (response, Scram.serverFinal(serverKey: keys.serverKey, authMessage: message))
    }
}
