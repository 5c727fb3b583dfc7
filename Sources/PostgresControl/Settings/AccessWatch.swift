import AccessRules
import ClusterModel
import Digests
import Host

/// A server's rules in force, as its node gives them to the other members.
package struct PublishedAccess: Sendable, Hashable, Codable {
    /// `AccessFacts.digest`
    package var digest: String
    package var access: ServerAccess
}

/// What is in force on this node's server.
package struct LocalAccess: Sendable, Hashable, Codable {
    package var published: PublishedAccess
    /// The operator's records, without passwords.
    package var lines: RuleLines
    /// Set if the server's configuration names a certificate that is neither pgbastion's nor Debian's snakeoil.
    package var certificate: ServerCertificate?
    /// `AccessFacts.version`
    var version: UInt64?
}

/// Reads the access rules whenever the server has read them: at a start and at a reload. PostgreSQL keeps its old rules if the new file
/// has an error, and so does this.
final class AccessWatch: Sendable {
    private struct State: Sendable {
        var current: LocalAccess?
        var problem: String?
        /// What the last reading was made for.
        var occasion: Occasion?
        var hbaFile: String?
    }

    private enum Occasion: Sendable, Equatable {
        case reload(at: String)
        case stopped([FileStamp?])
    }

    private static let limitsQuery: String = """
        SELECT current_setting('ssl_min_protocol_version'), current_setting('ssl_max_protocol_version'), current_setting('ssl_ciphers'),
          current_setting('ssl_tls13_ciphers', true)
        """

    let slotReaders: SlotReaderWatch
    private let input: PostgresSettingsInput
    private let tunnelKey: [UInt8] = (0..<32).map { _ in UInt8.random(in: .min ... .max) }
    /// Changed only by the health check, which runs once at a time.
    private let state: LiveValue<State> = LiveValue(State())

    init(input: PostgresSettingsInput) { (self.input, slotReaders) = (input, SlotReaderWatch(input: input)) }

    var current: LocalAccess? {
        var access: LocalAccess? = state.value.current
        let readers: [SlotReaders] = slotReaders.readers
        guard !readers.isEmpty else { return access }
        access?.published.access.slotReaders = readers
        access?.published.digest += SHA256.hex("\(readers)").prefix(8)
        return access
    }

    var facts: AccessFacts? {
        let state: State = state.value
        guard state.current != nil || state.problem != nil else { return nil }
        var facts = AccessFacts(digest: current?.published.digest, rulesDigest: state.current?.lines.digest, problem: state.problem)
        facts.distinctRulesDigest = state.current?.lines.withoutDuplicates.digest
        facts.version = state.current?.version
        return facts
    }

    /// For a daemon that starts while the file has an error.
    private var lastGoodFile: String { input.ownDirectory + "/access-rules-in-force.json" }

    private var lastGood: LocalAccess? {
        do throws(BastionError) {
            guard let text = try Files.read(lastGoodFile) else { return nil }
            return try OwnJSON.decode(LocalAccess.self, text, lastGoodFile)
        } catch {
            return nil
        }
    }

    /// The rules of a running server.
    ///
    /// - Parameter readAt: When it last read its files.
    func update(
        readAt: String, offersTLS: Bool, version: PostgresVersion, session: SQLSession, isolation: isolated (any Actor)? = #isolation
    ) async {
        guard state.value.occasion != .reload(at: readAt) else { return }
        let layout: ConfigurationLayout = ConfigurationLayout(input, major: version.major)
        let stamp: FileStamp? = FileStamp(layout.hbaFile)
        var found: Result<LocalAccess, BastionError>
        do {
            let row: [String?]? = try await session.run(Self.limitsQuery, within: .milliseconds(500)).first?.rows.first
            let limits: TLSLimits? = row.map { $0.map { $0 ?? "" } }.map {
                TLSLimits(minimumVersion: $0[0], maximumVersion: $0[1], ciphers: $0[2], tls13Ciphers: $0[3])
            }
            found = read(layout: layout, offersTLS: offersTLS, limits: limits)
            if case .success(let new) = found, new.published.access.rules != current?.published.access.rules {
                let tables: [SQLTable] = try await session.run(AccessErrors.hbaQuery, within: .milliseconds(500))
                if let error = AccessErrors.first(in: tables) { found = .failure(error) }
            }
        } catch {
            // This must not fail the health check. The next one asks again.
            return
        }
        // A file that is only being checked, or was just replaced, is not what the server has loaded.
        guard !AccessRuleFiles(input: input, layout: layout).isInTrial, FileStamp(layout.hbaFile) == stamp else { return }
        record(found, for: .reload(at: readAt), layout: layout)
    }

    /// The rules that a stopped server will start with, so that the proxies know them before it can be routed to.
    func updateStopped(version: PostgresVersion) {
        let known: State = state.value
        if let file = known.hbaFile, known.occasion == stoppedOccasion(hbaFile: file) { return }
        let layout: ConfigurationLayout = ConfigurationLayout(input, major: version.major)
        guard Files.exists(layout.hbaFile) else { return }
        let occasion: Occasion = stoppedOccasion(hbaFile: layout.hbaFile)
        record(read(layout: layout, offersTLS: nil, limits: current?.published.access.tlsLimits), for: occasion, layout: layout)
    }

    private func stoppedOccasion(hbaFile: String) -> Occasion { .stopped([FileStamp(hbaFile), FileStamp(input.settingsFile)]) }

    private func record(_ found: Result<LocalAccess, BastionError>, for occasion: Occasion, layout: ConfigurationLayout) {
        var next: State = State(current: state.value.current, occasion: occasion, hbaFile: layout.hbaFile)
        do throws(BastionError) {
            switch found {
            case .success(let new):
                let hasChanged: Bool = new != next.current
                next.current = new
                var stored: LocalAccess = new
                stored.published.access.tunnel = nil
                if hasChanged { try DurableFiles.write(try OwnJSON.encode(stored, lastGoodFile), to: lastGoodFile, lasting: false) }
            case .failure(let error):
                next.problem = error.message
                next.current = next.current ?? lastGood
            }
        } catch {
            // Without that file, a restarted daemon has no rules until `pg_hba.conf` is corrected, and says why.
        }
        state.value = next
    }

    /// - Parameter offersTLS: nil: as the configuration says.
    private func read(layout: ConfigurationLayout, offersTLS: Bool?, limits: TLSLimits?) -> Result<LocalAccess, BastionError> {
        let files: AccessRuleFiles = AccessRuleFiles(input: input, layout: layout)
        let context: AuthContext = files.context
        do throws(BastionError) {
            guard let text = try Files.read(layout.hbaFile) else {
                throw BastionError(.notFound, "\"\(layout.hbaFile)\" is missing")
            }
            let rules: [AccessRule] = try HBAParser.rules(text: text, path: layout.hbaFile, context: context)
            let own: AccessText = try files.operatorText()
            let lines: RuleLines = RuleLines(
                hba: try AuthFile(text: own.hba, path: layout.hbaFile, context: context).canonicalLines,
                ident: identLines(text: own.ident ?? "", path: layout.identFile, context: context))
            let (tls, certificate): (ServerTLS, ServerCertificate?) = encryption(layout: layout, isOn: offersTLS)
            var access: ServerAccess = ServerAccess(rules: rules, tls: tls)
            access.tlsLimits = tls == .off ? nil : limits
            if tls == .customCertificate { access.pins = certificate.flatMap(pins) }
            if access.needsPassThrough { access.tunnel = input.proxyPort.map { TunnelEntrance(port: $0, key: tunnelKey) } }
            // A renewed certificate has the same path.
            let issue: String = certificate.map { "\($0) \(String(describing: FileStamp($0.certificate)))" } ?? ""
            let digest: String = String(SHA256.hex(try OwnJSON.encode(access, layout.hbaFile) + issue).prefix(16))
            return .success(
                LocalAccess(
                    published: PublishedAccess(digest: digest, access: access), lines: lines.redacted,
                    certificate: certificate?.certificate.hasSuffix("/ssl-cert-snakeoil.pem") == true ? nil : certificate,
                    version: ManagedBlock.mark(in: text).flatMap { UInt64($0.prefix { $0 != " " }) }))
        } catch {
            return .failure(error)
        }
    }

    private func pins(of certificate: ServerCertificate) -> [String]? {
        guard let pin = Files.text(of: certificate.certificate).flatMap(ServerAccess.pin) else { return nil }
        let earlier: [String] = (state.value.current ?? lastGood)?.published.access.pins ?? []
        return [pin] + earlier.filter { $0 != pin }.prefix(1)
    }

    /// An error in `pg_ident.conf` does not keep PostgreSQL from loading `pg_hba.conf`. The readiness check reports it.
    private func identLines(text: String, path: String, context: AuthContext) -> [String] {
        do throws(BastionError) { return try AuthFile(text: text, path: path, context: context).canonicalLines } catch { return [] }
    }

    private func encryption(layout: ConfigurationLayout, isOn: Bool?) -> (ServerTLS, ServerCertificate?) {
        let entries: [OperatorSettings.Entry] = [layout.configFile, input.settingsFile, input.dataDirectory + "/postgresql.auto.conf"]
            .flatMap { OperatorSettings.entries(of: SettingsApplier.encryptionNames, in: $0) }
        func value(_ name: String) -> String? { entries.last { $0.name == name }?.value }
        func path(_ name: String) -> String { name.hasPrefix("/") ? name : input.dataDirectory + "/" + name }
        guard isOn ?? OperatorSettings.isOn(value: value("ssl")) else { return (.off, nil) }
        let own: ServerCertificate = ServerCertificate(
            certificate: path(value("ssl_cert_file") ?? "server.crt"), key: path(value("ssl_key_file") ?? "server.key"))
        guard own.certificate != input.certificate?.certificate else { return (.clusterCertificate, nil) }
        return (.customCertificate, own)
    }
}

/// PostgreSQL's own judgement of the files on disk.
enum AccessErrors {
    /// A rule that can never match, such as `hostssl` without TLS, has an error text too, but it has a type and is loaded.
    static let hbaQuery: String = "SELECT 'pg_hba.conf', error FROM pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL"

    static func query(version: PostgresVersion) -> String {
        hbaQuery + (version.hasIdentView ? "; SELECT 'pg_ident.conf', error FROM pg_ident_file_mappings WHERE error IS NOT NULL" : "")
    }

    /// Safety: a value from the file may be a password. It follows a colon, or is quoted in "could not parse".
    static func first(in tables: [SQLTable]) -> BastionError? {
        tables.flatMap(\.rows).first.map { row in
            let text: String = row[1] ?? ""
            let reason: Substring = text.prefix { $0 != ":" && ($0 != "\"" || !text.hasPrefix("could not parse")) }
            return BastionError(.invalidConfiguration, "PostgreSQL rejects \(row[0] ?? ""): \(reason)")
        }
    }
}
