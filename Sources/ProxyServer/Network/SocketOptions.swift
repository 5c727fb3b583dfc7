import ClusterModel
import Glibc
import Host

/// Socket options of both sides of a session (PX7). A socket that refuses one is broken, which its next read or write shows.
enum SocketOptions {
    static func set(_ descriptor: Int32, level: some BinaryInteger, name: Int32, to value: Int32) {
        var value: Int32 = value
        setsockopt(descriptor, Int32(level), name, &value, socklen_t(MemoryLayout<Int32>.size))
    }

    static func disableNagle(_ descriptor: Int32) { set(descriptor, level: IPPROTO_TCP, name: TCP_NODELAY, to: 1) }

    /// nil for a socket that is closed.
    static func tcpValue(_ descriptor: Int32, name: Int32) -> Int32? {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(descriptor, Int32(IPPROTO_TCP), name, &value, &length) == 0 ? value : nil
    }

    /// Probes an idle server for `PeerSigns`. The count is the kernel's maximum, so that `proxy.dead_server_timeout` expires first.
    static func enableServerProbes(_ descriptor: Int32) {
        set(descriptor, level: IPPROTO_TCP, name: TCP_KEEPIDLE, to: 10)
        set(descriptor, level: IPPROTO_TCP, name: TCP_KEEPINTVL, to: 10)
        set(descriptor, level: IPPROTO_TCP, name: TCP_KEEPCNT, to: 127)
        set(descriptor, level: SOL_SOCKET, name: SO_KEEPALIVE, to: 1)
    }

    /// The clients that `listener` accepts from now on inherit these.
    ///
    /// A listener outlives proxy processes, and the kernel has no value that restores a default, so defaults are read from a new socket.
    static func setClientTimeouts(_ timeouts: TCPTimeouts, on listener: Listener) {
        let unchanged = listener.endpoint.socketAddress.makeSocket()
        defer { close(unchanged) }
        let options = [
            TCP_KEEPIDLE: timeouts.keepaliveIdleSeconds, TCP_KEEPINTVL: timeouts.keepaliveIntervalSeconds,
            TCP_KEEPCNT: timeouts.keepaliveCount, TCP_USER_TIMEOUT: timeouts.userTimeoutMilliseconds,
        ]
        for (name, wanted) in options {
            guard let value = wanted > 0 ? wanted : tcpValue(unchanged, name: name) else { continue }
            set(listener.descriptor, level: IPPROTO_TCP, name: name, to: value)
        }
    }

    static func resetOnClose(_ descriptor: Int32) {
        var value: linger = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &value, socklen_t(MemoryLayout<linger>.size))
    }
}
