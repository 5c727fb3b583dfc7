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
        if endpoints.isEmpty || options.isConfigurationGiven || (needsToken(endpoints) && !hasToken(options)) {
            configuration = try Self.configuration(options)
        }
        var authority = options.certificateAuthorityFile
        if endpoints.isEmpty {
            endpoints = localEndpoints(configuration)
            if let configuration { StartupLock.wait(runDirectory: configuration.node.runDirectory) }
            // The node's own certificate, unless the operator gave it another one.
            if authority == nil, configuration?.api.tls == nil { authority = configuration?.ownCertificates.authorities }
        }
        var settings = ClientSettings(
            endpoints: endpoints, authorityFile: authority, certificateFile: options.certificateFile,
            keyFile: options.keyFile, isInsecure: !options.verifiesCertificate)
        if needsToken(endpoints) { settings.token = try token(options, configuration) }
        if settings.token != nil, !options.verifiesCertificate, endpoints.contains(where: { $0.description.hasPrefix("https://") }) {
            options.warn("--insecure sends the API token to an unverified server; `pgbastion context add` stores the server's CA")
        }
        settings.trace = options.trace
        if options.addresses.isEmpty { settings.otherDaemon = otherDaemon }
        return HTTPOperationInvoker(settings: settings)
    }

    /// Throws `usage` when this is no address of a daemon.
    package static func check(address: String) throws(BastionError) { _ = try Endpoint(address) }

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
        for address in configuration.api.bindAddresses {
            let host = address.description == "0.0.0.0" ? "127.0.0.1" : address.description
            let port = configuration.api.port.number
            endpoints.append(!configuration.api.requiresTLS ? .http(host: host, port: port) : .https(host: host, port: port))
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
        if let path = configuration?.api.authTokenFile, let text = Files.text(of: path) {
            warnWhenReadable(path, options)
            return token(text, source: path)
        }
        if let secret = configuration?.api.authToken { return token(secret.revealed, source: options.configurationPath) }
        return nil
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
