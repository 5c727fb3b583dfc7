import ClusterModel
import ConfigFiles
import Host

/// A server that runs in the data directory before the daemon does. It is taken over only at the port of the configuration.
package enum RunningServer {
    /// Why the server will be waited for in vain; nil when there is none, or its port fits.
    package static func complaint(_ configuration: NodeConfiguration) -> String? {
        guard let postgres = configuration.postgresql, let data = postgres.dataDirectory, let file = PostmasterPIDFile(dataDirectory: data),
            file.runningServer != nil, let port = file.port, port != postgres.port.number
        else { return nil }
        return "the server that runs in \(data) uses port \(port), and postgresql.port is \(postgres.port)"
    }
}
