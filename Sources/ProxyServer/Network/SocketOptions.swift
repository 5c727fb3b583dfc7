import Glibc

/// Socket options of both sides of a session (PX7). A socket that refuses one is broken, which its next read or write shows.
enum SocketOptions {
    static func set(_ descriptor: Int32, level: some BinaryInteger, name: Int32, to value: Int32) {
        var value: Int32 = value
        setsockopt(descriptor, Int32(level), name, &value, socklen_t(MemoryLayout<Int32>.size))
    }

    static func disableNagle(_ descriptor: Int32) { set(descriptor, level: IPPROTO_TCP, name: TCP_NODELAY, to: 1) }

    /// A dead peer of a silent connection is noticed after 25 s.
    static func enableKeepalive(_ descriptor: Int32) {
        set(descriptor, level: IPPROTO_TCP, name: TCP_KEEPIDLE, to: 10)
        set(descriptor, level: IPPROTO_TCP, name: TCP_KEEPINTVL, to: 5)
        set(descriptor, level: IPPROTO_TCP, name: TCP_KEEPCNT, to: 3)
        set(descriptor, level: SOL_SOCKET, name: SO_KEEPALIVE, to: 1)
    }

    static func resetOnClose(_ descriptor: Int32) {
        var value: linger = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &value, socklen_t(MemoryLayout<linger>.size))
    }
}
