import ClusterModel
import ConfigFiles
import Dispatch
import FailoverCore
import Glibc
import Host
import LocalNode
import NodeCore
import Secrecy
import Synchronization

/// This node's own certificate, which nobody has to make or renew: signed by the cluster's authority, and before there is one by an
/// authority of the node itself.
///
/// Limit: clocks of machines may differ by a day; a certificate is valid from the day before it is made.
package final class NodeCertificates: Sendable {
    private static let day: Int64 = 86_400
    private static let nodeDays: Int64 = 90
    private static let authorityDays: Int64 = 20 * 365

    package let files: CertificateFiles
    private let clusterName: String
    private let nodeName: String
    private let names: @Sendable () -> [String]
    /// Seconds since 1970.
    private let clock: @Sendable () -> Int64
    private let onEvent: @Sendable (NodeEvent) -> Void
    /// Files are written here, one change after the other.
    private let queue = DispatchQueue(label: "pgbastion.certificates", qos: .utility)
    private let followers = Mutex<[AsyncStream<Void>.Continuation]>([])
    private let committed = Mutex<ClusterAuthority?>(nil)

    package init(
        files: CertificateFiles, clusterName: String, nodeName: String, names: @escaping @Sendable () -> [String],
        clock: @escaping @Sendable () -> Int64 = { wallClockMilliseconds() / 1000 }, onEvent: @escaping @Sendable (NodeEvent) -> Void
    ) {
        self.files = files
        self.clusterName = clusterName
        self.nodeName = nodeName
        self.names = names
        self.clock = clock
        self.onEvent = onEvent
    }

    /// One element after each change of the files; several changes may come as one.
    package var changed: AsyncStream<Void> {
        let (stream, continuation) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        followers.withLock { $0.append(continuation) }
        return stream
    }

    /// Makes what is missing, renews what ends soon, and looks whether the node has other names now.
    ///
    /// - Parameter leads: This node leads the cluster: it renews the common authority as well.
    /// - Returns: What the core may propose to the cluster.
    package func check(leads: Bool) -> AuthorityOffer? {
        queue.sync { () -> AuthorityOffer? in
            do throws(BastionError) {
                return try keep(leads: leads)
            } catch {
                fail(error)
                return nil
            }
        }
    }

    /// The cluster's authority takes the place of the node's own one. Does not wait.
    func adopt(_ authority: ClusterAuthority) {
        committed.withLock { $0 = authority }
        queue.async {
            do throws(BastionError) { _ = try self.keep(leads: false) } catch { self.fail(error) }
        }
    }

    private func fail(_ error: BastionError) {
        onEvent(NodeEvent(.error, "certificates.failed", error.message, ["detail": error.detail ?? ""]))
    }

    // MARK: On the queue

    private func keep(leads: Bool) throws(BastionError) -> AuthorityOffer? {
        try makeFolder()
        let common = committed.withLock { $0 }
        let authority: CertificateAuthority
        if let common {
            authority = CertificateAuthority(certificate: common.certificate, key: common.key)
            try update(files.authorityKey, authority.pem)
        } else {
            authority = try ownAuthority()
        }
        try trust(common?.trusted, authority)
        try renewCertificate(authority, trusted: common?.trusted ?? storedAuthorities())
        guard let common else { return AuthorityOffer(authority, replaces: nil) }
        guard leads, isDue(common.certificate) else { return nil }
        return AuthorityOffer(try newAuthority(), replaces: common.certificate)
    }

    private func makeFolder() throws(BastionError) {
        guard (FileEntry(files.folder).makeDirectory(mode: 0o700) || errno == EEXIST) && FileEntry(files.folder).setMode(0o700) else {
            throw BastionError(.io, "could not create the directory \"\(files.folder)\"", detail: SystemError.last.text)
        }
    }

    /// Of the cluster when the node was a member before and has not heard of it yet.
    private func ownAuthority() throws(BastionError) -> CertificateAuthority {
        if let known = Files.text(of: files.authorityKey).flatMap({ CertificateAuthority(pem: $0) }), !isDue(known.certificate) {
            return known
        }
        let authority = try newAuthority()
        try update(files.authorityKey, authority.pem)
        return authority
    }

    private func newAuthority() throws(BastionError) -> CertificateAuthority {
        try Self.makeAuthority(clusterName: clusterName, now: clock())
    }

    /// - Parameter now: Seconds since 1970.
    static func makeAuthority(clusterName: String, now: Int64) throws(BastionError) -> CertificateAuthority {
        do throws(TLSError) {
            return try CertificateAuthority.make(name: "pgbastion \(clusterName)", from: now - day, until: now + authorityDays * day)
        } catch {
            throw BastionError(.internal, "a certificate cannot be made", detail: error.description)
        }
    }

    /// During a rotation, the certificate of the former CA stays until the state says otherwise.
    private func storedAuthorities() -> [String] {
        (Files.text(of: files.authorities) ?? "").split(separator: "-----BEGIN").map { "-----BEGIN" + $0 }
    }

    private func trust(_ trusted: [String]?, _ authority: CertificateAuthority) throws(BastionError) {
        // After a start the cluster's former authorities count as well, until the state says which ones do.
        if trusted == nil, Files.text(of: files.authorities)?.hasPrefix(authority.certificate) == true { return }
        if try update(files.authorities, (trusted ?? [authority.certificate]).joined()) { tellFollowers() }
    }

    /// The key stays: a certificate and its key are never exchanged together, so that whoever reads both files finds a pair.
    private func renewCertificate(_ authority: CertificateAuthority, trusted: [String]) throws(BastionError) {
        let key = try nodeKey()
        var wanted: [String] = []
        for name in names() where !name.isEmpty && !wanted.contains(name) { wanted.append(name) }
        if let present = Files.text(of: files.certificate), isGood(present, for: wanted, key, trusted) { return }
        let certificate = try made { now throws(TLSError) in
            try authority.issue(
                name: nodeName, names: wanted, key: key, from: now - Self.day, until: now + Self.nodeDays * Self.day)
        }
        try update(files.certificate, certificate + authority.certificate)
        onEvent(
            NodeEvent(
                .info, "certificates.renewed", "this node has a new certificate",
                ["names": wanted.joined(separator: ","), "days": "\(Self.nodeDays)"]))
        tellFollowers()
    }

    private func isGood(_ pem: String, for names: [String], _ key: Secret, _ trusted: [String]) -> Bool {
        guard let certificate = Certificate(pem: pem), !isDue(pem) else { return false }
        let wanted = names.map { Certificate.canonical($0) }
        guard Set(certificate.names) == Set(wanted) else { return false }
        return CertificateAuthority.belong(pem, key) && CertificateAuthority.hasSigned(pem, any: trusted)
    }

    private func nodeKey() throws(BastionError) -> Secret {
        if let known = Files.text(of: files.key).map({ Secret($0) }), PrivateKey.isReadable(known) { return known }
        let key = try made { _ throws(TLSError) in try PrivateKey.make() }
        try update(files.key, key.revealed)
        return key
    }

    /// A third of its time is left, or it is of the future: the clock was wrong when it was made.
    private func isDue(_ pem: String) -> Bool {
        guard let certificate = Certificate(pem: pem) else { return true }
        let now = clock()
        return now < certificate.notBefore || now > certificate.notAfter - (certificate.notAfter - certificate.notBefore) / 3
    }

    private func made<Value>(_ make: (Int64) throws(TLSError) -> Value) throws(BastionError) -> Value {
        do throws(TLSError) { return try make(clock()) } catch {
            throw BastionError(.internal, "a certificate cannot be made", detail: error.description)
        }
    }

    /// - Returns: Whether the file has changed.
    @discardableResult
    private func update(_ path: String, _ text: String) throws(BastionError) -> Bool {
        guard Files.text(of: path) != text else { return false }
        try DurableFiles.replace(text, at: path)
        return true
    }

    private func tellFollowers() {
        for follower in followers.withLock({ $0 }) { follower.yield() }
    }
}

extension AuthorityOffer {
    fileprivate init(_ authority: CertificateAuthority, replaces: String?) {
        self.init(certificate: authority.certificate, key: authority.key, replaces: replaces)
    }
}

extension NodeConfiguration {
    /// Under what others reach this node's servers.
    var certificateNames: [String] {
        var host = [CChar](repeating: 0, count: 256)
        gethostname(&host, host.count - 1)
        let own = String(decoding: host.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return [node.address.text, node.name.rawValue, own, "localhost", "127.0.0.1", "::1"] + (vip.map { ["\($0.address)"] } ?? [])
            + proxy.certificateNames
            + api.bindAddresses.filter { !$0.isWildcard && !$0.isLoopback && "\($0)" != node.address.text }.map(\.description)
    }
}
