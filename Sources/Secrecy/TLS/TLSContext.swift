import COpenSSL
import Digests
import Glibc

/// Certificates and rules for connections of one direction, read from files once; rotated files need another context.
///
/// Safety: nothing is changed after `init`, and the library counts the connections that use it itself.
package final class TLSContext: @unchecked Sendable {
    /// What this side shows of itself: PEM files.
    package struct Identity: Sendable, Hashable, Codable {
        package var certificate: String
        package var key: String

        package init(certificate: String, key: String) {
            self.certificate = certificate
            self.key = key
        }
    }

    /// Whom this side believes.
    package enum Trust: Sendable, Hashable {
        /// Everybody, with or without certificate.
        case everybody
        /// Whoever has a certificate that one of the authorities in a file or folder signed; nil: those of the system.
        case authorities(String?)
        /// Whoever's chain has a certificate of a file or folder in it, also when another authority signed that one.
        case certificates(String)
        /// Nobody: the failure tells what the other side showed.
        case nobody
    }

    let pointer: OpaquePointer
    let isServer: Bool
    /// Not nil: the other side proves that it has one of these, and nobody shows a certificate.
    let ring: KeyRing?
    private(set) var acceptsReachedAddress: Bool = false

    /// For connections that this side opens: the other side's certificate must also be one for its name or address.
    ///
    /// - Parameter acceptsReachedAddress: A certificate for the address that a name resolved to counts for that name. Only for a CA whose
    ///   certificates all deserve the same trust, because DNS is not authenticated.
    package static func client(_ identity: Identity? = nil, trust: Trust, acceptsReachedAddress: Bool = false) throws(TLSError)
        -> TLSContext
    {
        let context: TLSContext = try TLSContext(isServer: false, identity, trust)
        context.acceptsReachedAddress = acceptsReachedAddress
        return context
    }

    /// For connections that others open. They have no name worth checking: that their certificate was signed is what counts.
    package static func server(_ identity: Identity, trust: Trust = .everybody) throws(TLSError) -> TLSContext {
        try TLSContext(isServer: true, identity, trust)
    }

    /// For PostgreSQL's clients, which name the protocol with ALPN from version 17 on.
    ///
    /// The limits are written as in PostgreSQL's settings; an empty one limits nothing. Versions before TLS 1.2 stay off.
    package static func postgresServer(
        _ identity: Identity, minimumVersion: String = "", maximumVersion: String = "", ciphers: String = "", tls13Ciphers: String = ""
    ) throws(TLSError) -> TLSContext {
        let context: TLSContext = try server(identity)
        pgb_tls_accept_postgresql(context.pointer)
        let versions: [String: Int32] = [
            "TLSv1": TLS1_VERSION, "TLSv1.1": TLS1_1_VERSION, "TLSv1.2": TLS1_2_VERSION, "TLSv1.3": TLS1_3_VERSION,
        ]
        guard versions[minimumVersion].map({ pgb_tls_set_minimum(context.pointer, $0) == 1 }) ?? true,
            versions[maximumVersion].map({ pgb_tls_set_maximum(context.pointer, $0) == 1 }) ?? true,
            ciphers.isEmpty || SSL_CTX_set_cipher_list(context.pointer, ciphers) == 1,
            tls13Ciphers.isEmpty || SSL_CTX_set_ciphersuites(context.pointer, tls13Ciphers) == 1
        else { throw TLSError("versions and ciphers: \(OpenSSL.takeError())") }
        return context
    }

    /// For connections whose other side must have the same key, in either direction; a client shows the first one of the ring.
    package static func client(_ ring: KeyRing) throws(TLSError) -> TLSContext { try TLSContext(isServer: false, ring) }
    package static func server(_ ring: KeyRing) throws(TLSError) -> TLSContext { try TLSContext(isServer: true, ring) }

    private convenience init(isServer: Bool, _ identity: Identity?, _ trust: Trust) throws(TLSError) {
        try self.init(isServer: isServer, nil)
        if let identity { try show(identity) }
        switch trust {
        case .everybody: return
        case .nobody: verify()
        case .authorities(let path): try believe(path)
        case .certificates(let path):
            try believe(path)
            X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        }
    }

    private init(isServer: Bool, _ ring: KeyRing?) throws(TLSError) {
        self.isServer = isServer
        self.ring = ring
        // The administrator's rules are read here (openssl.cnf): a mistake in them is no defect of the program.
        guard OpenSSL.isPrepared, let pointer = SSL_CTX_new(isServer ? TLS_server_method() : TLS_client_method()) else {
            throw TLSError("OpenSSL gives no TLS: \(OpenSSL.takeError())")
        }
        self.pointer = pointer
        setRules()
        if ring != nil { useKeys() }
    }

    deinit { SSL_CTX_free(pointer) }

    private func setRules() {
        _ = pgb_tls_set_minimum(pointer, ring == nil ? TLS1_2_VERSION : TLS1_3_VERSION)
        pgb_tls_keep_little(pointer)
        // What a rotated certificate or authority no longer allows ends with the next connection: none goes on from an older one.
        pgb_tls_shake_hands_once(pointer)
        // A key with a passphrase is refused; the library would ask for it on the terminal.
        SSL_CTX_set_default_passwd_cb(pointer) { _, _, _, _ in -1 }
    }

    private func show(_ identity: Identity) throws(TLSError) {
        ERR_clear_error()
        guard SSL_CTX_use_certificate_chain_file(pointer, identity.certificate) == 1 else {
            throw TLSError("certificate: \(OpenSSL.takeError())")
        }
        guard SSL_CTX_use_PrivateKey_file(pointer, identity.key, SSL_FILETYPE_PEM) == 1 else {
            throw TLSError("key: \(OpenSSL.takeError())")
        }
        // A key of another algorithm is stored beside the certificate without being compared with it.
        guard SSL_CTX_check_private_key(pointer) == 1 else {
            ERR_clear_error()
            throw TLSError("key: it does not match the certificate")
        }
    }

    private func believe(_ path: String?) throws(TLSError) {
        ERR_clear_error()
        let isRead =
            if let path {
                (TLSContext.isFolder(path) ? SSL_CTX_load_verify_dir : SSL_CTX_load_verify_file)(pointer, path) == 1
            } else {
                SSL_CTX_set_default_verify_paths(pointer) == 1
            }
        guard isRead else { throw TLSError("authority: \(OpenSSL.takeError())") }
        verify()
    }

    private func verify() {
        SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nil)
        SSL_CTX_set_cert_verify_callback(pointer, { store, _ in TLSSession.verify(store) }, nil)
    }

    private static func isFolder(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }
}
