import ClusterModel

/// `connections`: client sessions through the proxies.
package enum ConnectionsOperation: CatalogueOperation {
    package struct Input: Codable, Sendable {
        package var node: NodeName?
        package var clients: Bool?
    }

    package struct Output: OperationOutput {
        package struct Row: Codable, Sendable {
            /// The node whose proxy carries them.
            package var proxy: NodeName
            package var backend: NodeName
            /// `primary replica`
            package var portType: String
            package var active: Int
        }
        package struct Backend: Codable, Sendable {
            package var backend: NodeName
            package var portType: String
            package var active: Int
        }
        package struct Client: Codable, Sendable {
            package var proxy: NodeName
            package var backend: NodeName
            package var portType: String
            /// Of the server process. Like user and database, it is unknown where TLS passes through.
            package var pid: Int?
            /// `client_port` in `pg_stat_activity`.
            package var proxyPort: Int?
            package var clientAddress: String
            package var clientPort: Int
            package var user: String?
            package var database: String?
            package var tls: Bool
        }
        package var active: Int
        package var byBackend: [Backend]
        package var byProxy: [Row]
        package var unreachable: [NodeName]
        /// With `--clients`.
        package var clients: [Client]?

        package var warnings: [String] { unreachable.map { "\($0) does not answer; its sessions are not counted" } }
        package var names: [String] { byBackend.map { "\($0.backend)/\($0.portType)" } }
        package var text: String {
            guard clients == nil else { return clientsText }
            var table = TextTable("BACKEND", "PORT", "ACTIVE")
            for row in byBackend { table.add(row.backend.rawValue, row.portType, "\(row.active)") }
            return "\(active) sessions" + (byBackend.isEmpty ? "" : "\n" + table.text)
        }
        private var clientsText: String {
            var table = TextTable("BACKEND", "PID", "CLIENT", "CLIENT PORT", "USER", "DATABASE", "TLS", "PROXY", "PROXY PORT")
            for row in clients ?? [] {
                table.add(
                    row.backend.rawValue, row.pid.map { "\($0)" } ?? "-", row.clientAddress, "\(row.clientPort)", row.user ?? "-",
                    row.database ?? "-", row.tls ? "yes" : "no", row.proxy.rawValue, row.proxyPort.map { "\($0)" } ?? "-")
            }
            return "\(active) sessions" + (clients?.isEmpty == false ? "\n" + table.text : "")
        }
        package var wideText: String {
            guard clients == nil else { return clientsText }
            var table = TextTable("PROXY", "BACKEND", "PORT", "ACTIVE")
            for row in byProxy { table.add(row.proxy.rawValue, row.backend.rawValue, row.portType, "\(row.active)") }
            return "\(active) sessions" + (byProxy.isEmpty ? "" : "\n" + table.text)
        }
    }

    package static let definition = OperationDefinition(
        name: "connections", summary: "count client sessions per backend and port",
        discussion: "Over the proxies of all nodes that answer; wide output has one row per proxy.",
        parameters: [
            ParameterDefinition(name: "node", kind: .nodeName, help: "only the proxy of this node", example: "node2"),
            ParameterDefinition(name: "clients", kind: .flag, help: "list each session with its backend PID and its real client"),
        ],
        errorCodes: [.notFound], examples: ["pgbastion connections", "pgbastion connections -o wide", "pgbastion connections --clients"])

    package static func perform(_ input: Input, in context: OperationContext) async throws(BastionError) -> Output {
        let view = await context.gateway.view()
        var asked = view.nodes.map(\.name)
        if let node = input.node { asked = [try view.requireNode(node).name] }
        var rows: [Output.Row] = []
        var unreachable: [NodeName] = []
        for (node, answer) in await context.askAll(asked, .connections) {
            guard case .success(.connections(let sessions)) = answer else {
                unreachable.append(node)
                continue
            }
            rows += sessions.map { Output.Row(proxy: node, backend: $0.backend, portType: $0.portType, active: $0.active) }
        }
        rows = rows.filter { $0.active > 0 }
        var sums: [[String]: Int] = [:]
        for row in rows { sums[[row.backend.rawValue, row.portType], default: 0] += row.active }
        let backends = sums.sorted { $0.key.lexicographicallyPrecedes($1.key) }.compactMap { key, active in
            NodeName(key[0]).map { Output.Backend(backend: $0, portType: key[1], active: active) }
        }
        var output = Output(
            active: rows.reduce(0) { $0 + $1.active }, byBackend: backends, byProxy: rows, unreachable: unreachable)
        if input.clients == true { await addClients(to: &output, of: asked.filter { !unreachable.contains($0) }, in: context) }
        return output
    }

    private static func addClients(to output: inout Output, of proxies: [NodeName], in context: OperationContext) async {
        var rows: [Output.Client] = []
        for (node, answer) in await context.askAll(proxies, .clients) {
            guard case .success(.clients(let clients)) = answer else {
                output.unreachable.append(node)
                continue
            }
            rows += clients.map {
                Output.Client(
                    proxy: node, backend: $0.backend, portType: $0.portType, pid: $0.pid, proxyPort: $0.proxyPort,
                    clientAddress: $0.clientAddress, clientPort: $0.clientPort, user: $0.user, database: $0.database, tls: $0.tls)
            }
        }
        output.clients = rows.sorted { ($0.backend, $0.pid ?? 0, $0.clientPort) < ($1.backend, $1.pid ?? 0, $1.clientPort) }
    }
}
