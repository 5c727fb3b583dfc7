import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode

/// A pgbastion configuration made from Patroni's, and what became of each of its keys.
struct PatroniTranslation: Sendable {
    struct Row: Sendable {
        let key: String
        let isDynamic: Bool
        let status: KeyVerdict.Status
        let note: String
    }

    private typealias Setting = ConfigurationDraft.Setting

    private let source: PatroniSource
    private(set) var draft: ConfigurationDraft
    private(set) var rows: [Row] = []
    /// What the configuration needs and Patroni's does not say. It cannot be written until `--set` supplies them.
    private(set) var missing: [String] = []

    var unsupportedCount: Int { rows.count { $0.status == .unsupported } }

    /// - Parameters:
    ///   - file: Where the configuration will be.
    ///   - overrides: `KEY=VALUE` of `--set`.
    package init(source: PatroniSource, file: String, overrides: [String]) throws(BastionError) {
        self.source = source
        // The first four only keep the draft valid until `addIdentity` replaces them. The ports avoid PostgreSQL's and PgBouncer's.
        let base: [String: String] = [
            "node.name": "unknown", "node.address": "127.0.0.1", "postgresql.bin_dir": "/unknown", "postgresql.data_dir": "/unknown",
            "version": "1", "proxy.primary_port": "7432", "proxy.replica_port": "7433", "api.port": "8008",
            "api.patroni_compatibility": "true", "api.auth_token_file": Paths.enclosingDirectory(of: file) + "/api-token",
        ]
        draft = try ConfigurationDraft(base: base, overrides: overrides, file: file)
        let parameters: PatroniParameterRules = PatroniParameterRules(source: source)
        addIdentity()
        for setting in membership + synchronousMode + parameters.implicitSettings { _ = draft.add([setting]) }
        let isBootstrap: Bool = source.dynamicSource == .bootstrap
        let local: [PatroniKey] = PatroniKey.all(in: source.local, isDynamic: false).filter {
            !(isBootstrap && $0.path.starts(with: ["bootstrap", "dcs"]))
        }
        let rules: PatroniKeyRules = PatroniKeyRules(source: source, parameters: parameters)
        for key in PatroniKey.all(in: source.dynamic, isDynamic: true) + local {
            record(rules.verdict(on: key), as: (key.isDynamic && isBootstrap ? "bootstrap.dcs." : "") + key.name, isDynamic: key.isDynamic)
        }
        let password: String = "postgresql.authentication.replication.password"
        if source.replicationPassword == nil, !rows.contains(where: { $0.key == password }) {
            record(PatroniKeyRules.withoutPassword, as: password, isDynamic: false)
        }
        let order: [KeyVerdict.Status] = KeyVerdict.Status.allCases
        rows = order.flatMap { status in rows.filter { $0.status == status }.sorted { $0.key < $1.key } }
    }

    private mutating func record(_ verdict: KeyVerdict, as key: String, isDynamic: Bool) {
        let objection: String? = verdict.settings.isEmpty ? nil : draft.add(verdict.settings)
        let status: KeyVerdict.Status = objection == nil ? verdict.status : .unsupported
        rows.append(Row(key: key, isDynamic: isDynamic, status: status, note: objection ?? verdict.note))
    }

    private mutating func addIdentity() {
        let announced: PatroniAddress? = source.local.text(at: "postgresql.connect_address").flatMap {
            PatroniAddress($0, defaultPort: 5432)
        }
        let required: [(key: String, value: String?, origin: String)] = [
            ("cluster.name", source.local.text(at: "scope"), "scope"), ("node.name", source.name, "name"),
            ("node.address", announced?.specificHost ?? source.listen?.specificHost, "postgresql.connect_address"),
            ("postgresql.port", source.listen.map { "\($0.port)" }, "postgresql.listen"),
            ("postgresql.bin_dir", binDirectory, "postgresql.bin_dir"),
            ("postgresql.data_dir", source.dataDirectory, "postgresql.data_dir"),
        ]
        for (key, value, origin) in required where !draft.fixedKeys.contains(key) {
            let setting: Setting? = value.map { key == "postgresql.port" ? .plain(key, $0) : .text(key, $0) }
            let objection: String? = if let setting { draft.add([setting]) } else { "Patroni's \(origin) gives no usable value" }
            if let objection { missing.append("\(objection): add --set \(key)=VALUE") }
        }
    }

    /// Without `bin_dir`, Patroni searches its PATH; the running server shows what it found.
    private var binDirectory: String? {
        if let given = source.postgresql("bin_dir")?.scalarText, !given.isEmpty { return source.absolute(given) }
        guard let data = source.dataDirectory else { return nil }
        if let program = PostmasterPIDFile(dataDirectory: data)?.runningServer.flatMap({ HostProcess(pid: $0).program }) {
            return Paths.enclosingDirectory(of: program)
        }
        let debian: String? = Files.text(of: data + "/PG_VERSION").map { "\(DebianLayout.programs)/\($0.prefix { $0.isNumber })/bin" }
        return debian.flatMap { Files.isExecutable($0) ? $0 : nil }
    }

    /// Patroni's leader creates the cluster, and the others join it. Offline, neither is known.
    private var membership: [Setting] {
        guard let cluster = source.cluster, let isPrimary = source.isPrimary else { return [] }
        let others: [PatroniMember] = cluster.members.filter { $0.name != source.name }
        let peers: [String] = (others.filter(\.isLeader) + others.filter { !$0.isLeader }).map(\.host)
        return (peers.isEmpty ? [] : [.list("cluster.peers", peers)]) + [.plain(isPrimary ? "raft.bootstrap" : "raft.join", "true")]
    }

    /// Only what the operator has told Patroni makes it weaker than `auto`.
    private var synchronousMode: [Setting] {
        guard source.isSynchronous else { return [.text("synchronous.mode", source.dynamic["synchronous_mode"] == nil ? "auto" : "off")] }
        return [
            .plain("synchronous.mode", source.dynamic["synchronous_mode_strict"].map { $0.isOn ? "strict" : "quorum" } ?? "auto"),
            .plain("synchronous.named_standbys", "\(!source.usesQuorumCommit)"),
        ]
    }
}
