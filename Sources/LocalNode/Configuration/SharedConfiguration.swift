import ClusterModel
import ConfigFiles
import FoundationEssentials
import Operations
import RaftIO

/// The part of a configuration that all nodes of a cluster should have the same: what a new node starts from.
package struct SharedConfiguration {
    package var values: [ConfigurationValue]

    package init(_ configuration: NodeConfiguration) {
        values = configuration.settings.filter(\.isClusterWide).map { ConfigurationValue(key: $0.key, value: $0.value) }
    }

    private init(values: [ConfigurationValue]) { self.values = values }

    /// JSON, as it stands in a handshake.
    package var text: String {
        String(decoding: PeerCoding.encode(values), as: UTF8.self)
    }

    /// - Parameter member: `HOST[:PORT]` of a Raft port, or the URL of an API.
    package static func fetch(from member: String, own configuration: NodeConfiguration) async throws(BastionError) -> SharedConfiguration {
        if member.contains("://") { return try await fetchOverAPI(member, configuration.api.authToken?.revealed) }
        guard let peer = HostAndPort(member, defaultPort: configuration.raft.bindPort), !peer.host.isMistyped else {
            throw BastionError(.usage, "\"\(member)\" is neither HOST[:PORT] nor a URL")
        }
        let hello: PeerHello
        do throws(BastionError) {
            hello = try await BootstrapCheck(configuration: configuration).hello(host: peer.host.text, port: peer.port.number)
        } catch {
            guard error.code != .forbidden else {
                throw BastionError(
                    .forbidden, "the member at \(peer) does not admit this node",
                    detail: "It needs its present API token, or the cluster secret if it has a raft.secret_file or no token. "
                        + "A token that `secrets rotate` retired without replacing it admits no node until the next rotation.",
                    hint: "name a copy of its api-token with --token-file, or of the secret with --set raft.secret_file=FILE")
            }
            throw BastionError(
                .unavailable, "the member at \(peer) could not be queried", detail: error.message,
                hint: "check that it runs and that its Raft port can be reached; where peers use TLS, give the URL of its API")
        }
        guard hello.clusterID != nil else {
            throw BastionError(.preconditionFailed, "node \"\(hello.nodeName)\" at \(peer) is not a member of a cluster yet")
        }
        let bytes = Array((hello.properties[PeerHello.configurationProperty] ?? "[]").utf8)
        return SharedConfiguration(values: try PeerCoding.decode([ConfigurationValue].self, bytes))
    }

    private static func fetchOverAPI(_ url: String, _ token: String?) async throws(BastionError) -> SharedConfiguration {
        var options = ConnectionOptions()
        options.addresses = [url]
        options.certificateAuthorityFile = ProcessInfo.processInfo.environment["PGBASTION_CACERT"]
        options.token = token ?? ProcessInfo.processInfo.environment["PGBASTION_TOKEN"]
        let invoker = try ClientConnection.invoker(options)
        let call = OperationCall(operation: "config.diff", requestID: .random("config-init-"), timeout: .seconds(12))
        let settings = try await invoker.invoke(call).get()["cluster"]?.elements ?? []
        return SharedConfiguration(
            values: settings.compactMap { setting in
                guard let key = setting["key"]?.string, let value = setting["value"]?.string else { return nil }
                return ConfigurationValue(key: key, value: value)
            })
    }
}
