import ClusterModel
import CommandLineInterface
import FoundationEssentials
import LocalNode
import LocalSandbox
import Operations

/// From the client's options to something that can ask a daemon.
enum Connection {
    static func connector(_ environment: [String: String]) -> ClientConnector {
        ClientConnector(
            findContext: { (name: String?) throws(BastionError) -> ClusterContext? in
                let file = try ContextFile.load(ContextFile.path(environment))
                guard let wanted = name ?? file.current else { return nil }
                return try file.require(wanted)
            },
            makeInvoker: { options throws(BastionError) in 
            try ClientConnection.invoker(options) { SandboxEntry.hint(besides: options.configurationPath) }
        })
    }
}

extension ContextFile {
    /// The entry, or `not_found` with the names there are.
    func require(_ name: String) throws(BastionError) -> ClusterContext {
        if let entry = entry(name) { return entry }
        throw BastionError(
            .notFound, "there is no context \"\(name)\"",
            hint: entries.isEmpty
                ? "there are none; add one with `pgbastion context add`"
                : NameSuggestion.hint(for: name, among: entries.map(\.name)))
    }
}
