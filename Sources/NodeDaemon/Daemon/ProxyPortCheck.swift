import ClusterModel
import ConfigFiles
import Glibc
import Host
import LocalNode
import PostgresControl
import ProxyServer

/// P01: a server that occupies a port the proxy needs stops the start, before anything was touched.
package struct ProxyPortCheck {
    package let configuration: NodeConfiguration

    package init(configuration: NodeConfiguration) { self.configuration = configuration }

    /// - Throws: `invalid_configuration` with the port and both ways out.
    package func check() throws(BastionError) {
        // PX16: the proxy process of the last daemon may still have the ports.
        guard !ControlSockets(runDirectory: configuration.node.runDirectory).hasProcess else { return }
        let proxy = configuration.proxy
        for (key, port) in [("proxy.primary_port", proxy.primaryPort.number), ("proxy.replica_port", proxy.replicaPort.number)] {
            for host in configuration.proxyHosts where isInUse(host, port) { throw conflict(key, port) }
        }
    }

    private func conflict(_ key: String, _ port: Int) -> BastionError {
        guard let directory = configuration.postgresql?.dataDirectory, let running = RunningPostmaster(dataDirectory: directory),
            running.port == port
        else {
            return BastionError(
                .invalidConfiguration, "port \(port) is in use, but the proxy needs it (\(key))",
                hint: "stop the program that listens on it (`ss -ltnp` shows it), or give the proxy another port with \(key)")
        }
        return BastionError(
            .invalidConfiguration, "port \(port) is in use by PostgreSQL, but the proxy needs it (\(key))",
            detail: "the server in \"\(directory)\" (process \(running.processID)) listens on it. Nothing was changed",
            hint:
                "either move PostgreSQL: set `port = 5434` in its postgresql.conf, restart it, and set postgresql.port: 5434; "
                + "or move the proxy: set \(key) to a free port and postgresql.port: \(port)")
    }

    /// Only numeric addresses are tried; whatever else is wrong with an address, the proxy says itself.
    private func isInUse(_ host: String, _ port: Int) -> Bool {
        IPHost(host).flatMap { IPSocketAddress(host: $0, port: port).probeBind() }?.number == EADDRINUSE
    }
}
