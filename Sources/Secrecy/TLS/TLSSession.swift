import COpenSSL
import Digests
import NIOCore

/// One end of a TLS connection as a machine of bytes: what arrived goes in, what is to be sent comes out. It knows no socket.
package final class TLSSession {
    /// How a step ended.
    package enum Outcome {
        case done
        /// Everything that arrived was used.
        case needsMore
        /// The other side said that nothing follows.
        case ended
        case failed(TLSError)

        /// Nothing more can be read.
        package var isFinal: Bool {
            switch self {
            case .done, .needsMore: false
            case .ended, .failed: true
            }
        }
    }

    /// Limit of TLS: bytes of one record.
    package static let recordBytes = 16_384
    /// Room for what a record has beside its content: 22 bytes with TLS 1.3, a few more with TLS 1.2.
    static let recordOverhead = 64

    private let connection: OpaquePointer
    /// Both belong to the connection. Neither holds more than one piece: each is emptied before the next one comes.
    private let arriving = OpenSSL.made { BIO_new(BIO_s_mem()) }
    private let leaving = OpenSSL.made { BIO_new(BIO_s_mem()) }
    private let context: TLSContext
    private let host: String?
    private let address: String?
    private var firstByte: UInt8?
    /// Why the certificate of the other side is not one for it.
    private var mismatch: String?
    /// The chain that was not believed.
    private var refused: [Certificate] = []
    /// What the handshake calls this side's key: the library reads it until the end.
    private var shownName: UnsafeMutableBufferPointer<UInt8>?
    /// The key that both sides have, once the handshake is done.
    private(set) var sharedKey: SharedKey?

    /// - Parameters:
    ///   - host: The name that was dialled; nil for an address, and on the side of the server.
    ///   - address: Where the connection really leads.
    package init(_ context: TLSContext, host: String?, address: String?) throws(TLSError) {
        self.context = context
        self.host = host
        self.address = address
        connection = OpenSSL.made { SSL_new(context.pointer) }
        pgb_bio_empty_means_wait(arriving)
        SSL_set_bio(connection, arriving, leaving)
        SSL_set_ex_data(connection, 0, Unmanaged.passUnretained(self).toOpaque())
        if context.isServer { SSL_set_accept_state(connection) } else { SSL_set_connect_state(connection) }
        if let host, pgb_tls_set_server_name(connection, host) != 1 {
            throw TLSError("\"\(host)\" cannot be the name of a host")
        }
    }

    deinit {
        SSL_free(connection)
        shownName?.deallocate()
    }

    /// The session that a callback of the library is about.
    static func of(_ connection: OpaquePointer?) -> TLSSession? {
        SSL_get_ex_data(connection, 0).map { Unmanaged<TLSSession>.fromOpaque($0).takeUnretainedValue() }
    }

    // MARK: Steps

    /// Takes what arrived, at most `recordBytes`; a step that uses it must follow.
    func take(_ piece: ByteBuffer) { piece.withUnsafeReadableBytes { take($0) } }

    package func take(_ piece: UnsafeRawBufferPointer) {
        precondition(piece.count <= TLSSession.recordBytes, "\(piece.count) bytes arrived in one piece")
        guard !piece.isEmpty else { return }
        if firstByte == nil { firstByte = piece.first }
        BIO_write(arriving, piece.baseAddress, Int32(piece.count))
    }

    package func shakeHands() -> Outcome {
        ERR_clear_error()
        let outcome = outcome(SSL_do_handshake(connection))
        guard case .done = outcome, context.ring != nil, SSL_session_reused(connection) != 1 else { return outcome }
        return .failed(.otherKey)
    }

    /// Decrypts what was taken, to its end.
    package func decrypt(into plain: inout ByteBuffer) -> Outcome {
        while true {
            ERR_clear_error()
            var result: Int32 = 0
            plain.writeWithUnsafeMutableBytes(minimumWritableBytes: 1024) { free in
                var count = 0
                result = SSL_read_ex(connection, free.baseAddress, free.count, &count)
                return count
            }
            guard result == 1 else { return outcome(result) }
            if BIO_ctrl_pending(arriving) == 0, SSL_has_pending(connection) == 0 { return .needsMore }
        }
    }

    /// Encrypts `plain` to the end of `sealed`.
    func encrypt(_ plain: ByteBuffer, into sealed: inout ByteBuffer) throws(TLSError) {
        let failure: TLSError? = plain.withUnsafeReadableBytes { bytes in
            do throws(TLSError) { try encrypt(bytes, into: &sealed) } catch { return error }
            return nil
        }
        if let failure { throw failure }
    }

    package func encrypt(_ plain: UnsafeRawBufferPointer, into sealed: inout ByteBuffer) throws(TLSError) {
        for offset in stride(from: 0, to: plain.count, by: TLSSession.recordBytes) {
            var written = 0
            let result = SSL_write_ex(
                connection, plain.baseAddress?.advanced(by: offset), min(plain.count - offset, TLSSession.recordBytes), &written)
            guard result == 1 else { throw TLSError("cannot encrypt: \(OpenSSL.takeError())") }
            collect(into: &sealed)
        }
    }

    /// Says that nothing follows; after a handshake that was completed only.
    package func sayGoodbye() {
        ERR_clear_error()
        SSL_shutdown(connection)
        ERR_clear_error()
    }

    /// What the steps want to have sent, to the end of `sealed`.
    package func collect(into sealed: inout ByteBuffer) {
        let count = BIO_ctrl_pending(leaving)
        guard count > 0 else { return }
        sealed.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { free in
            max(0, Int(BIO_read(leaving, free.baseAddress, Int32(count))))
        }
    }

    /// Bytes that only the two ends of this connection can know.
    ///
    /// - Source: RFC 8446, section 7.5; RFC 5705.
    func exportKey(label: String, count: Int) -> [UInt8]? {
        var key = [UInt8](repeating: 0, count: count)
        let result = SSL_export_keying_material(connection, &key, count, label, label.utf8.count, nil, 0, 0)
        return result == 1 ? key : nil
    }

    /// The hash of the server's certificate that SCRAM-SHA-256-PLUS binds to; nil if its signature has no hash function.
    ///
    /// - Source: RFC 5929, section 4.1.
    package var channelBinding: [UInt8]? {
        defer { ERR_clear_error() }
        guard let certificate = context.isServer ? SSL_get_certificate(connection) : SSL_get0_peer_certificate(connection) else {
            return nil
        }
        var hash: [UInt8] = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        let count: Int = Int(pgb_certificate_binding(certificate, &hash))
        return count > 0 ? Array(hash.prefix(count)) : nil
    }

    /// Whether `other` would have agreed to this connection's version and cipher.
    package func isAllowed(by other: TLSContext) -> Bool { other === context || pgb_tls_allows(other.pointer, connection) == 1 }

    /// What the other side showed, verified or not.
    package var peerCertificate: Certificate? { SSL_get0_peer_certificate(connection).map { Certificate($0) } }

    // MARK: Causes

    private func outcome(_ result: Int32) -> Outcome {
        guard result != 1 else { return .done }
        switch SSL_get_error(connection, result) {
        case SSL_ERROR_WANT_READ: return .needsMore
        case SSL_ERROR_ZERO_RETURN: return .ended
        default:
            var error = TLSError(cause())
            error.shown = refused
            return .failed(error)
        }
    }

    private func cause() -> String {
        let code = ERR_peek_error()
        let text = OpenSSL.takeError()
        // Every record begins with its kind.
        if let firstByte, !(20...23).contains(firstByte) { return "the other side does not speak TLS" }
        guard ERR_GET_LIB(code) == ERR_LIB_SSL else { return text }
        if context.ring != nil, SSL_is_init_finished(connection) != 1 { return mismatch ?? TLSError.otherKey.description }
        switch ERR_GET_REASON(code) {
        case SSL_R_CERTIFICATE_VERIFY_FAILED:
            let reason = mismatch ?? String(cString: X509_verify_cert_error_string(SSL_get_verify_result(connection)))
            return "the other side's certificate is not accepted: \(reason)"
        case SSL_AD_REASON_OFFSET...: return "the other side refuses: \(text)"
        default: return text
        }
    }

    // MARK: Keys

    /// The client's key, as the library wants it, and what it is called.
    func showKey() -> (key: OpaquePointer, name: UnsafeMutableBufferPointer<UInt8>)? {
        guard let ring = context.ring, let key = ring.keys.first, let session = key.session(for: connection) else { return nil }
        sharedKey = key
        shownName?.deallocate()
        let name = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: KeyRing.markBytes + key.name.count)
        _ = name.initialize(from: ring.identity(key))
        shownName = name
        return (session, name)
    }

    /// The key that a client says it has; whether it has it the handshake shows. nil: it is none of this side's.
    func findKey(_ identity: [UInt8]) -> OpaquePointer? {
        switch context.ring?.find(identity) {
        case .key(let key):
            sharedKey = key
            return key.session(for: connection)
        case .reflected: mismatch = "the connection leads back to where it began"
        case .unknown, nil: mismatch = TLSError.otherKey.description
        }
        return nil
    }

    // MARK: Certificates

    /// The library's check of the chain; on the side of the client also for whom the certificate is.
    static func verify(_ store: OpaquePointer?) -> Int32 {
        guard let connection = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
            let session = TLSSession.of(OpaquePointer(connection)), let certificate = X509_STORE_CTX_get0_cert(store)
        else { return 0 }
        let isSigned = X509_verify_cert(store) == 1
        if isSigned, session.context.isServer || session.isMeant(by: certificate) { return 1 }
        if !session.context.isServer { session.refused = Certificate.all(X509_STORE_CTX_get0_untrusted(store)) }
        guard isSigned else { return 0 }
        let names = Certificate(certificate).names.joined(separator: ", ")
        session.mismatch = "it is for \(names), not for \(session.host ?? session.address ?? "this connection")"
        X509_STORE_CTX_set_error(store, X509_V_ERR_HOSTNAME_MISMATCH)
        return 0
    }

    /// A certificate must have the name that was dialled. The address that was reached counts only without a name, or between members.
    private func isMeant(by certificate: OpaquePointer) -> Bool {
        // The common name counts only in certificates that have no other names.
        let hasNames = X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) >= 0
        let flags = hasNames ? UInt32(X509_CHECK_FLAG_NEVER_CHECK_SUBJECT) : 0
        // Certificates have no dot at the end of a name.
        if let host, X509_check_host(certificate, host, host.utf8.count - (host.hasSuffix(".") ? 1 : 0), flags, nil) == 1 { return true }
        guard let address, host == nil || context.acceptsReachedAddress else { return false }
        return X509_check_ip_asc(certificate, address, 0) == 1
    }
}
