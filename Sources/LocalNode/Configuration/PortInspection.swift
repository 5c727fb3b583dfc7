import ClusterModel
import ConfigFiles
import Glibc
import Host
import ProxyServer

/// Who uses the ports of a configuration.
package struct PortInspection {
    package let configuration: NodeConfiguration
    package let isDaemon: Bool

    package init(configuration: NodeConfiguration, isDaemon: Bool) { (self.configuration, self.isDaemon) = (configuration, isDaemon) }

    package func ports() -> [PortFacts] {
        var wanted: [(key: String, hosts: [String], port: Int)] = [
            ("raft.bind_port", configuration.raftHosts, configuration.raft.bindPort.number),
            ("proxy.primary_port", configuration.proxyHosts, configuration.proxy.primaryPort.number),
            ("proxy.replica_port", configuration.proxyHosts, configuration.proxy.replicaPort.number),
            ("api.port", configuration.api.bindAddresses.map(\.description), configuration.api.port.number),
            ("metrics.port", configuration.metrics.bindAddresses.map(\.description), configuration.metrics.port.number),
        ]
        if let postgres = configuration.postgresql, !isDaemon {
            wanted.append(("postgresql.port", configuration.listenHosts, postgres.port.number))
        }
        let isOurs = isDaemon || daemonRuns
        let hasServer = configuration.postgresql?.dataDirectory.flatMap { PostmasterPIDFile(dataDirectory: $0)?.runningServer } != nil
        let hasProxy = isOurs || ControlSockets(runDirectory: configuration.node.runDirectory).hasProcess
        return wanted.flatMap { want in
            want.hosts.map { host in
                var facts = look(want.key, host, want.port)
                // A port that is taken by whom it is meant for.
                let isMeant = want.key == "postgresql.port" ? hasServer : want.key.hasPrefix("proxy.") ? hasProxy : isOurs
                if facts.state == .taken, isMeant { facts.state = .listening }
                return facts
            }
        }
    }

    /// A daemon answers on the socket of this configuration.
    private var daemonRuns: Bool {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let path = Array(configuration.api.socket.utf8)
        guard path.count < MemoryLayout.size(ofValue: address.sun_path) else { return false }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size)) == 0
            }
        }
    }

    /// Tries to bind, as the daemon would.
    private func look(_ key: String, _ host: String, _ port: Int) -> PortFacts {
        var facts = PortFacts(key: key, host: host, port: port, state: .unknown)
        guard let address = IPHost(host) else {
            facts.reason = "\(host) is not an address of this machine"
            return facts
        }
        let error = IPSocketAddress(host: address, port: port).probeBind()
        facts.state = error == nil ? .free : error?.number == EADDRINUSE ? .taken : .unknown
        facts.reason = error.map { "\(host):\(port): \($0.text)" }
        return facts
    }
}
