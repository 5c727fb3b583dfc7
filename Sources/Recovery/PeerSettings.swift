import Backups
import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode

/// The files and secrets of a member that a new node needs to become like it.
package struct PeerSettings: Codable, Sendable {
    package struct File: Codable, Sendable {
        package var path: String
        package var text: String
        var mode: UInt32 = 0o640
        /// Otherwise it has the service user, or that user's group.
        var hasRootOwner: Bool = true
        var hasRootGroup: Bool = false
    }

    /// `HOST:PORT` of its Raft port.
    let member: String
    let configuration: String
    package let token: String?
    let memberSecrets: MemberSecrets
    /// What else is in the configuration's directory, such as runbooks and hooks; the cluster secret; the cron files.
    let files: [File]
    /// With paths relative to pgBackRest's directory.
    package let pgBackRestFiles: [File]
    /// The enabled ones of pgbastion's systemd timers.
    let timers: [String]
    package let authorities: String?
    /// nil if its API listens only on loopback.
    package let apiPort: Int?

    /// Limit: of each file, in bytes, and of the directories below the configuration's.
    private static let sizeLimit: Int = 256 << 10
    private static let depthLimit: Int = 2

    /// It has cluster state, so it is more than a machine with a copy of a node's configuration.
    package static func isMember(at configurationPath: String) -> Bool {
        do throws(BastionError) { return hasState(try RecoverySite(configurationPath: configurationPath, tokenFiles: .skip)) } catch {
            return false
        }
    }

    static func hasState(_ site: RecoverySite) -> Bool {
        Files.names(in: site.directory).contains { !$0.hasPrefix(".") && $0 != "lost+found" && $0 != "LOCK" }
    }

    package init(configurationPath path: String) throws(BastionError) {
        let site: RecoverySite = try RecoverySite(configurationPath: path)
        let own: NodeConfiguration = site.configuration
        member = site.ownAddress.description
        configuration = try Files.read(path) ?? ""
        token = own.apiToken?.revealed
        memberSecrets = MemberSecrets.load(for: own)
        // Safety: a certificate and its key identify one node.
        let personal: [String?] = [own.api.tls, own.raft.tls].flatMap { [$0?.certificateFile, $0?.keyFile] } + [own.api.authTokenFile]
        let beside: [String] = Self.paths(in: Paths.enclosingDirectory(of: path), depth: Self.depthLimit)
            .filter { !$0.hasPrefix(Paths.absolute(path)) && !personal.contains($0) }
        let cron: [String] = Self.paths(in: "/etc/cron.d", depth: 0).filter { Paths.name(of: $0).hasPrefix("pgbastion") }
        files = Set(beside + cron + [own.raft.secretFile].compactMap(\.self)).sorted().compactMap(Self.file)
        pgBackRestFiles = (PgBackRestFiles().copied() ?? [:]).sorted { $0.key < $1.key }.map { File(path: $0.key, text: $0.value) }
        timers = Files.names(in: "/etc/systemd/system/timers.target.wants").filter { $0.hasPrefix("pgbastion-") }
        authorities = Files.text(of: own.api.tls?.authorityFile ?? own.ownCertificates.authorities)
        apiPort =
            own.api.bindAddresses.allSatisfy { ["127.0.0.1", "::1", "localhost"].contains($0.description) } ? nil : own.api.port.number
    }

    private static func paths(in directory: String, depth: Int) -> [String] {
        Files.names(in: directory).map { "\(directory)/\($0)" }.flatMap { path in
            guard let status = FileStatus(ofEntry: path), status.kind == .directory else { return [path] }
            // Safety: a private directory would not be private on the new machine.
            return depth > 0 && status.permissions & 0o011 != 0 ? paths(in: path, depth: depth - 1) : []
        }
    }

    private static func file(at path: String) -> File? {
        guard let status = FileStatus(of: path), status.kind == .file, status.size <= sizeLimit else { return nil }
        do throws(BastionError) {
            let text: String? = try Files.readBytes(path).flatMap { String(validating: $0, as: UTF8.self) }
            return text.map {
                File(
                    path: path, text: $0, mode: status.permissions & 0o755, hasRootOwner: status.owner.user == 0,
                    hasRootGroup: status.owner.group == 0)
            }
        } catch {
            return nil
        }
    }
}
