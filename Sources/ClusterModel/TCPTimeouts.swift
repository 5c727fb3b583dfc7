/// How a server treats a client that has fallen silent. As in PostgreSQL, 0 selects the operating system's default.
///
/// - Source: PostgreSQL manual, "Connections and Authentication", "TCP Settings".
package struct TCPTimeouts: Sendable, Hashable, Codable {
    package let keepaliveIdleSeconds: Int32
    package let keepaliveIntervalSeconds: Int32
    package let keepaliveCount: Int32
    package let userTimeoutMilliseconds: Int32

    /// - Parameter settings: As in `Readiness.settings`, which has these four without units.
    package init(settings: [String: String]) {
        func value(of name: String) -> Int32 { settings[name].flatMap { Int32($0) } ?? 0 }
        keepaliveIdleSeconds = value(of: "tcp_keepalives_idle")
        keepaliveIntervalSeconds = value(of: "tcp_keepalives_interval")
        keepaliveCount = value(of: "tcp_keepalives_count")
        userTimeoutMilliseconds = value(of: "tcp_user_timeout")
    }
}
