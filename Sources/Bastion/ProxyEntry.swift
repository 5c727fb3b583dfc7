import CLinux
import ClusterModel
import LocalNode
import ProxyServer

/// `pgbastion proxy`, which the daemon starts.
package enum ProxyEntry {
    /// - Parameter arguments: Those behind `proxy`.
    package static func run(_ arguments: [String]) throws(BastionError) {
        guard arguments.count == 6, arguments[0] == "--run-dir", arguments[2] == "--state-dir", arguments[4] == "--socket" else {
            throw BastionError(.usage, "the proxy is started by the daemon", hint: "run `pgbastion serve`")
        }
        CrashReports(arguments[3]).begin("proxy")
        try ProxyProcess(socketPath: arguments[5]).run()
    }
}
