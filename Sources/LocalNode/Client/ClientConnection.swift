import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import HTTPAPI
import Host
import Operations

/// Finds a daemon and a token: options and environment first, then the context, then the local socket, then the
/// configuration file (docs/command-line.md#where-a-command-goes).
package enum ClientConnection {
    package static func invoker(
        _ options: ConnectionOptions, otherDaemon: (@Sendable () -> String?)? = nil
    ) throws(BastionError) -> any OperationInvoker {
        var endpoints: [Endpoint] = []
        for address in options.addresses { endpoints.append(try Endpoint(address)) }
        // The file is read only when something of it is needed.
        var configuration: NodeConfiguration?
        // A context without a CA relies on the system's.
        let needsAuthority: Bool = options.certificateAuthorityFile == nil && options.context == nil && endpoints.contains(where: isTLS)
        if endpoints.isEmpty || options.isConfigurationGiven || needsAuthority || (needsToken(endpoints) && !hasToken(options)) {
            configuration = try Self.configuration(options)
        }
        var authority = options.certificateAuthorityFile
        if endpoints.isEmpty {
            if let configuration { StartupLock.wait(runDirectory: configuration.node.runDirectory) }
            endpoints = localEndpoints(configuration)
            authority = authority ?? configuration.flatMap(ownAuthority)
        } else if needsAuthority {
            authority = configuration.flatMap(ownAuthority)
        }
        var settings = ClientSettings(
            endpoints: endpoints, authorityFile: authority, certificateFile: options.certificateFile,
            keyFile: options.keyFile, isInsecure: !options.verifiesCertificate)
        if needsToken(endpoints) { settings.token = try token(options, configuration) }
        if settings.token != nil, !options.verifiesCertificate, endpoints.contains(where: isTLS) {
            options.warn("--insecure sends the API token to an unverified server; `pgbastion context add` stores the server's CA")
        }
        settings.trace = options.trace
        if options.addresses.isEmpty { settings.otherDaemon = otherDaemon }
        return HTTPOperationInvoker(settings: settings)
    }

    /// Throws `usage` when this is no address of a daemon, or one that must not get a token.
    package static func check(address: String, sendsToken: Bool) throws(BastionError) {
        let endpoint: Endpoint = try Endpoint(address)
        if sendsToken { try endpoint.requireSafeForToken() }
    }

    private static func isTLS(_ endpoint: Endpoint) -> Bool {
        if case .https = endpoint { true } else { false }
    }

    /// The cluster's CA, if this user can read it and the operator gave the API no other certificate.
    private static func ownAuthority(_ configuration: NodeConfiguration) -> String? {
        let path: String = configuration.ownCertificates.authorities
        return configuration.api.tls == nil && Files.isReadable(path) ? path : nil
    }

    /// The unix socket asks for none.
    private static func needsToken(_ endpoints: [Endpoint]) -> Bool {
        endpoints.contains { if case .unixSocket = $0 { false } else { true } }
    }

    private static func hasToken(_ options: ConnectionOptions) -> Bool {
        options.tokenFile != nil || options.token != nil || options.context?.tokenFile != nil
    }

    /// A configuration file that was not asked for may be missing or unreadable.
    private static func configuration(_ options: ConnectionOptions) throws(BastionError) -> NodeConfiguration? {
        guard options.isConfigurationGiven || Files.isReadable(options.configurationPath) else { return nil }
        do throws(ConfigurationErrors) {
            return try ConfigurationFile.load(path: options.configurationPath, tokenFiles: .skip, readsDSN: false).configuration
        } catch {
            if options.isConfigurationGiven { throw error.bastionError }
            return nil
        }
    }

    private static func localEndpoints(_ configuration: NodeConfiguration?) -> [Endpoint] {
        guard let configuration else {
            return [.unixSocket(path: "/run/pgbastion/api.sock"), .http(host: "127.0.0.1", port: 8080)]
        }
        var endpoints = [Endpoint.unixSocket(path: configuration.api.socket)]
        // While the daemon is down, any local user can bind its port: only the certificate tells them apart.
        let prefersTLS: Bool = configuration.api.requiresTLS || ownAuthority(configuration) != nil
        for address in configuration.api.bindAddresses {
            let host: String = !address.isWildcard ? address.description : address.isIPv6 ? "::1" : "127.0.0.1"
            let port: Int = configuration.api.port.number
            let isPlain: Bool = !prefersTLS && (address.isWildcard || address.isLoopback)
            endpoints.append(isPlain ? .http(host: host, port: port) : .https(host: host, port: port))
        }
        return endpoints
    }

    /// The first source that has one; a file that was named must be readable, any other may be missing.
    private static func token(
        _ options: ConnectionOptions, _ configuration: NodeConfiguration?
    ) throws(BastionError) -> ClientSettings.Token? {
        if let path = options.tokenFile { return try required(path, "the token file", options) }
        if let path = options.credentialsTokenFile, let text = Files.text(of: path) {
            return token(text, source: path)
        }
        if let token = options.token { return self.token(token, source: "PGBASTION_TOKEN") }
        if let path = options.context?.tokenFile { return try required(path, "the token file of the context", options) }
        guard var configuration else { return nil }
        let source: String = configuration.api.authTokenFile ?? options.configurationPath
        if configuration.api.authTokenFile != nil, let text = Files.text(of: source) {
            warnWhenReadable(source, options)
            configuration.api.authToken = token(text, source: source).map { Secret(String(decoding: $0.value, as: UTF8.self)) }
        }
        return configuration.apiToken.flatMap { token($0.revealed, source: source) }
    }

    private static func required(
        _ path: String, _ name: String, _ options: ConnectionOptions
    ) throws(BastionError) -> ClientSettings.Token? {
        guard let text = Files.text(of: path) else {
            throw BastionError(
                .unauthenticated, "\(name) \"\(path)\" cannot be read", detail: SystemError.last.text)
        }
        guard text.utf8.count <= 1 << 16, !text.utf8.contains(0) else {
            throw BastionError(
                .unauthenticated, "\(name) \"\(path)\" is not a token", detail: "It has NUL bytes, or more than 64 KiB.",
                hint: "if it is UTF-16, save it as UTF-8")
        }
        warnWhenReadable(path, options)
        guard let token = token(text, source: path) else {
            throw BastionError(.unauthenticated, "\(name) \"\(path)\" is empty")
        }
        return token
    }

    private static func warnWhenReadable(_ path: String, _ options: ConnectionOptions) {
        guard let status = FileStatus(of: path), status.permissions & 0o004 != 0 else { return }
        options.warn("the token file \"\(path)\" can be read by every user of this machine; run `chmod o-rwx \(path)`")
    }

    /// The first word of a token file.
    package static func token(_ text: String, source: String) -> ClientSettings.Token? {
        // Editors on Windows put a byte-order mark before it.
        let value = text.split { $0.isWhitespace || $0 == "\u{FEFF}" }.first.map(String.init) ?? ""
        return value.isEmpty ? nil : ClientSettings.Token(value: Array(value.utf8), source: source)
    }
}
