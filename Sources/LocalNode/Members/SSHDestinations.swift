import ClusterModel
import Operations

/// `--ssh` with its `--ssh-host` options: the destination that `ssh` is given for each node.
package struct SSHDestinations: Sendable {
    /// The first line of output. If it is missing, the machine was not reached or gave no root access, and nothing was run.
    package static let startMarker: String = "pgbastion-remote-started"
    /// The first command of a script.
    package static let announcement: String = "echo \(startMarker); echo \(startMarker) >&2"
    /// The only command that a machine is ever given. It reads a script from the first line, and leaves the rest of the input to it.
    /// Root's shell does the reading, because sudo logs its arguments.
    package static let scriptCommand: String =
        #"sh -c '[ "$(id -u)" = 0 ] || exec sudo -n sh -c "$1"; exec sh -c "$1"' sh 'read -r s; eval "$(echo "$s" | base64 -d)"'"#
    /// Everything else, host key checking included, is the operator's own ssh configuration.
    package static let batchOptions: [String] = ["-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=15"]

    private var byNode: [String: String] = [:]
    private var pattern: String = "{address}"
    /// The options again, for a command that continues the run.
    package let options: String

    /// - Parameter hosts: Each is `NODE=DESTINATION`, or a destination for all other nodes in which `{node}` and `{address}` are replaced.
    package init(hosts: [String]) throws(BastionError) {
        for host in hosts {
            let parts: [String] = host.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            let destination: String = parts[parts.count - 1]
            let example: String = destination.replacing("{node}", with: "n").replacing("{address}", with: "a")
            guard Self.isDestination(example), parts.count == 1 || NodeName(parts[0]) != nil, parts.count == 2 || example != destination
            else {
                throw BastionError(
                    .usage, "--ssh-host \"\(VisibleText.line(host))\" is neither NODE=DESTINATION nor a pattern",
                    hint: "write node2=admin@db2.example.com, or admin@{node}.example.com")
            }
            if parts.count == 2 { byNode[parts[0]] = destination } else { pattern = destination }
        }
        options = " --ssh" + hosts.map { " --ssh-host '\($0)'" }.joined()
    }

    /// - Parameter host: The node's address without a port; nil if it is unknown, and then its name is used.
    package func destination(node: String, host: String?) throws(BastionError) -> String {
        let destination: String = (byNode[node] ?? pattern).replacing("{node}", with: node).replacing("{address}", with: host ?? node)
        guard Self.isDestination(destination) else {
            throw BastionError(.invalidRequest, "\"\(VisibleText.line(destination))\" is not an ssh destination")
        }
        return destination
    }

    /// Standard error without what precedes the `announcement`, such as the server's banner.
    package static func scriptErrors(in lines: [String]) -> [String] {
        lines.firstIndex { $0.hasSuffix(startMarker) }.map { Array(lines[($0 + 1)...]) } ?? lines
    }

    /// `ssh` substitutes the destination into a ProxyCommand, so it must mean nothing to a shell.
    private static func isDestination(_ text: String) -> Bool {
        !text.isEmpty && !text.hasPrefix("-") && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-@:/[]".contains($0)) }
    }
}
