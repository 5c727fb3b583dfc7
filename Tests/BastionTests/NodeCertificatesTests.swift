import ClusterModel
import FailoverCore
import Glibc
import Host
import NodeCore
import Secrecy
import Synchronization
import Testing

@testable import LocalNode
@testable import NodeDaemon

/// The certificate that a node makes for itself.
@Suite struct NodeCertificatesTests {
    private static let day: Int64 = 86_400
    private let folder = StoppedNode()
    private let world = World()

    private final class World: Sendable {
        let time = Mutex<Int64>(1_800_000_000)
        let names = Mutex(["10.0.0.1", "node1", "::1", "node1"])
        let events = Mutex<[NodeEvent]>([])
    }

    private func certificates() -> NodeCertificates {
        NodeCertificates(
            files: .init(stateDirectory: folder.directory), clusterName: "prod", nodeName: "node1",
            names: { [world] in world.names.withLock { $0 } }, clock: { [world] in world.time.withLock { $0 } },
            onEvent: { [world] event in world.events.withLock { $0.append(event) } })
    }

    private func text(_ path: String) throws -> String { try #require(Files.text(of: path)) }

    private func committed(_ offer: AuthorityOffer, former: [String] = []) -> ClusterAuthority {
        ClusterAuthority(certificate: offer.certificate, key: offer.key, former: former)
    }

    /// Another node's authority.
    private func stranger() throws -> AuthorityOffer {
        let now = world.time.withLock { $0 }
        let other = try CertificateAuthority.make(name: "x", from: now, until: now + 7300 * Self.day)
        return AuthorityOffer(certificate: other.certificate, key: other.key, replaces: nil)
    }

    @Test func `the first start makes everything, readable by the owner only, and the next one keeps it`() throws {
        let certificates = certificates()
        let offer = try #require(certificates.check(leads: false))
        let files = certificates.files
        for (path, mode) in [(files.folder, 0o700), (files.key, 0o600), (files.certificate, 0o600), (files.authorityKey, 0o600)] {
            var status = stat()
            #expect(stat(path, &status) == 0 && status.st_mode & 0o777 == mode_t(mode), "\(path)")
        }
        let made = try text(files.certificate)
        #expect(try text(files.authorities) == offer.certificate && made.hasSuffix(offer.certificate))
        let read = try Certificate.read(files.certificate)
        #expect(read[0].names == ["10.0.0.1", "node1", "0:0:0:0:0:0:0:1"])
        #expect(read[0].notAfter == world.time.withLock { $0 } + 90 * Self.day)
        #expect(CertificateAuthority.hasSigned(made, any: [offer.certificate]))
        #expect(self.certificates().check(leads: true) == offer)
        #expect(try text(files.certificate) == made && world.events.withLock { $0.map(\.name) } == ["certificates.renewed"])
    }

    @Test func `it is renewed with the same key when a third of its time is left, and when a name changes`() throws {
        let certificates = certificates()
        _ = certificates.check(leads: false)
        let (first, key) = (try text(certificates.files.certificate), try text(certificates.files.key))
        world.time.withLock { $0 += 58 * Self.day }
        _ = certificates.check(leads: false)
        #expect(try text(certificates.files.certificate) == first)
        world.time.withLock { $0 += 3 * Self.day }
        _ = certificates.check(leads: false)
        let second = try text(certificates.files.certificate)
        #expect(second != first)
        world.names.withLock { $0.append("vip.example") }
        _ = certificates.check(leads: false)
        #expect(try Certificate.read(certificates.files.certificate)[0].names.last == "vip.example")
        #expect(try text(certificates.files.key) == key)
    }

    @Test func `the cluster's authority takes the place of the node's own one, and followers are told`() async throws {
        let certificates = certificates()
        _ = certificates.check(leads: false)
        var changes = certificates.changed.makeAsyncIterator()
        let offer = try stranger()
        certificates.adopt(committed(offer))
        await changes.next()
        #expect(certificates.check(leads: true) == nil)
        let files = certificates.files
        #expect(try text(files.authorities) == offer.certificate)
        #expect(CertificateAuthority.hasSigned(try text(files.certificate), any: [offer.certificate]))
        // After a start it counts before the state says so.
        let made = try text(files.certificate)
        #expect(self.certificates().check(leads: false) == offer)
        #expect(try text(files.certificate) == made)
    }

    @Test func `only the leader renews the common authority, and both are trusted then`() throws {
        let certificates = certificates()
        let offer = try #require(certificates.check(leads: false))
        certificates.adopt(committed(offer))
        world.time.withLock { $0 += 5000 * Self.day }
        #expect(certificates.check(leads: false) == nil)
        let next = try #require(certificates.check(leads: true))
        #expect(next.replaces == offer.certificate && next.certificate != offer.certificate)
        let made = try text(certificates.files.certificate)
        certificates.adopt(committed(next, former: [offer.certificate]))
        _ = certificates.check(leads: false)
        #expect(try text(certificates.files.authorities) == next.certificate + offer.certificate)
        #expect(try text(certificates.files.certificate) == made, "others may not know the new one yet")
    }

    @Test func `a folder that cannot be written is told, and no event shows a key`() throws {
        let certificates = certificates()
        try DurableFiles.replace("in the way", at: certificates.files.folder)
        #expect(certificates.check(leads: false) == nil)
        #expect(world.events.withLock { $0.map(\.name) } == ["certificates.failed"])
        unlink(certificates.files.folder)
        #expect(certificates.check(leads: false) != nil)
        #expect(!world.events.withLock { "\($0)" }.contains("PRIVATE"))
    }
}
