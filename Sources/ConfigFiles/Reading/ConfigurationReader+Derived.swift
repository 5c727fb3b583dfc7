import ClusterModel
import Host

/// Values that follow from several keys, or from files that keys name.
extension ConfigurationReader {
    func derive(_ result: inout NodeConfiguration, _ root: YAMLNode) {
        if !collector.isWritten("raft.data_dir") { result.raft.dataDirectory = result.node.stateDirectory + "/raft" }
        if !collector.isWritten("api.socket") { result.api.socket = result.node.runDirectory + "/api.sock" }
        if !collector.isWritten("metrics.bind_address") { result.metrics.bindAddresses = result.api.bindAddresses }
        derivePeers(&result, root)
        derivePeerSecurity(&result.raft)
        deriveVirtualAddress(&result.vip)
        deriveToken(&result.api)
        deriveAPISecurity(&result.api)
        derivePort(&result)
        if result.standbyCluster != nil {
            require("standby_cluster.host", hint: "give the host of the cluster to follow, or remove the section")
        }
    }

    // MARK: raft

    /// A peer without a port is where this node is: known only when the whole file was read.
    private func derivePeers(_ result: inout NodeConfiguration, _ root: YAMLNode) {
        guard collector.errors.isEmpty, let node = root["cluster"]?["peers"] else { return }
        let reader = ValueReader(name: "cluster.peers", node: node, collector: collector)
        if let peers = ValueKind.peers(defaultPort: result.raft.bindPort).read(reader) { result.cluster.peers = peers }
    }

    private func derivePeerSecurity(_ raft: inout NodeConfiguration.Raft) {
        raft.secret = readSecret(raft.secretFile, key: "raft.secret_file")
        raft.previousSecret = readSecret(raft.previousSecretFile, key: "raft.previous_secret_file")
        if raft.usesTLS {
            for name in ["tls_cert", "tls_key", "tls_ca"] where !collector.isWritten("raft.\(name)") {
                collector.error(about: "raft.tls_enabled", "raft.tls_enabled needs \"raft.\(name)\"")
            }
        } else if raft.certificates != .init() {
            collector.warning(
                about: "raft", "the certificates of section \"raft\" are not used", hint: "set raft.tls_enabled: true")
            raft.certificates = .init()
        }
    }

    /// The first line of a file; nil without one, and for a client that may not read it.
    private func readSecret(_ file: String?, key: String) -> Secret? {
        guard let file, case .read(let read) = tokenFiles else { return nil }
        let kind = key == "api.auth_token_file" ? "token" : "secret"
        do throws(FileProblem) {
            let bytes = try read(file)
            let text = String(decoding: bytes[ByteOrderMark.length(in: bytes)...], as: UTF8.self)
            guard !bytes.contains(0) else { throw FileProblem(reason: "it has NUL bytes; if it is UTF-16, save it as UTF-8") }
            var line = text.split(omittingEmptySubsequences: false) { $0.isNewline }.first.map(String.init) ?? ""
            // As for `--token-file`. Other secrets stay as they are, because members must agree on them.
            if kind == "token" { line = text.split { $0.isNewline }.map { String($0).trimmedLine }.first { !$0.isEmpty } ?? "" }
            if !line.isEmpty { return Secret(line) }
            collector.error(about: key, "the \(kind) file \"\(file)\" is empty")
        } catch {
            collector.error(about: key, "could not read the \(kind) file \"\(file)\": \(error.reason)")
        }
        return nil
    }

    // MARK: vip and api

    private func deriveVirtualAddress(_ vip: inout NodeConfiguration.VirtualAddress?) {
        let hasAddress = collector.isWritten("vip.address")
        if hasAddress != collector.isWritten("vip.interface") {
            let missing = hasAddress ? "vip.interface" : "vip.address"
            collector.error(about: "vip", "\"\(missing)\" is missing", hint: "give both address and interface, or neither")
        }
        if !hasAddress { vip = nil }
    }

    /// The token of K11; nil when there is none.
    private func deriveToken(_ api: inout NodeConfiguration.API) {
        if collector.isWritten("api.auth_token"), collector.isWritten("api.auth_token_file") {
            collector.error(
                about: "api.auth_token_file", "both api.auth_token and api.auth_token_file are given", hint: "keep one")
            api.authToken = nil
            return
        }
        var key = "api.auth_token"
        if api.authTokenFile != nil {
            key = "api.auth_token_file"
            api.authToken = readSecret(api.authTokenFile, key: key)
        }
        // A token travels in a header line: visible ASCII only. The message never shows it.
        guard let token = api.authToken?.revealed.utf8 else { return }
        guard !token.allSatisfy({ (0x21...0x7E).contains($0) }) || token.count > 1024 else { return }
        collector.error(
            about: key, "the token has characters that are invalid in an HTTP header",
            hint: "use at most 1024 letters, digits and signs, without blanks")
        api.authToken = nil
    }

    private func deriveAPISecurity(_ api: inout NodeConfiguration.API) {
        let hasCertificate = collector.isWritten("api.tls_cert")
        for section in ["api", "proxy"] where collector.isWritten("\(section).tls_cert") != collector.isWritten("\(section).tls_key") {
            let missing = collector.isWritten("\(section).tls_cert") ? "\(section).tls_key" : "\(section).tls_cert"
            collector.error(about: section, "\"\(missing)\" is missing", hint: "give both tls_cert and tls_key, or neither")
        }
        if api.certificates.authority != nil, !hasCertificate {
            collector.error(
                about: "api.tls_ca", "\"api.tls_cert\" is missing", hint: "client certificates need TLS: give tls_cert and tls_key")
        }
        // A certificate of one's own has always meant TLS alone.
        if !collector.isWritten("api.require_tls") {
            api.requiresTLS = api.tls != nil
        } else if api.certificates.authority != nil, !api.requiresTLS {
            collector.error(
                about: "api.require_tls", "api.tls_ca requires client certificates, which plain HTTP cannot present",
                hint: "remove one of them")
        }
    }

    // MARK: postgresql

    /// The port in the file; else the one in the DSN; else 5432, or 5434 when a proxy port is 5432.
    private func derivePort(_ result: inout NodeConfiguration) {
        guard var postgresql = result.postgresql else { return }
        defer { result.postgresql = postgresql }
        if collector.isWritten("postgresql.port") {
            postgresql.portOrigin = .configured
            if let port = postgresql.connection.port, port != postgresql.port {
                collector.error(
                    about: "postgresql.port",
                    "postgresql.port is \(postgresql.port), but the port in postgresql.connect_dsn is \(port)",
                    hint: "remove one of them")
            }
        } else if let port = postgresql.connection.port {
            postgresql.port = port
            postgresql.portOrigin = .connectDSN
        } else if result.proxy.primaryPort == 5432 || result.proxy.replicaPort == 5432 {
            postgresql.port = 5434
            postgresql.portOrigin = .besideProxy
        }
    }
}
