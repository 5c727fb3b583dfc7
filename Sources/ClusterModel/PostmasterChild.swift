/// What a child of the postmaster is, judged by the signals that it handles. Its title would say more, but can block its reader (D6).
///
/// - Source: proc(5), the file `stat`; the calls of `pqsignal` in PostgreSQL 14 to 19.
package struct PostmasterChild: Sendable, Hashable {
    package enum Role: Sendable, Hashable {
        /// Sessions, workers and whatever else must exit before the shutdown checkpoint. Also every process that is not recognized.
        case backend
        /// A WAL sender, or a connection that has not logged in. Also the autovacuum launcher, which exits at once.
        case connection
        /// Also the I/O workers.
        case checkpointer
        case archiver
        /// The log collector, and the statistics collector of version 14.
        case collector
    }

    /// Bits of the kernel's signal masks.
    private enum Signal {
        static let interrupt: UInt64 = 1 << 1
        static let user2: UInt64 = 1 << 11
        static let alarm: UInt64 = 1 << 13
        static let terminate: UInt64 = 1 << 14
    }

    package let role: Role
    package let isSleeping: Bool

    /// nil if the process has ended.
    package init?(stat: String) {
        guard let nameEnd: String.Index = stat.utf8.lastIndex(of: UInt8(ascii: ")")) else { return nil }
        let fields: [Substring] = stat.utf8[nameEnd...].dropFirst().split(separator: UInt8(ascii: " ")).map { Substring($0) }
        guard fields.count > 31, fields[0] != "Z", let ignored: UInt64 = UInt64(fields[30]), let caught: UInt64 = UInt64(fields[31]) else {
            return nil
        }
        role = Self.role(ignored: ignored, caught: caught)
        isSleeping = fields[0] == "S"
    }

    /// Safety: a process that can run SQL catches SIGALRM for its timeouts. SIGFPE tells nothing: with a preloaded PL/Perl all catch it.
    private static func role(ignored: UInt64, caught: UInt64) -> Role {
        let connection: UInt64 = Signal.interrupt | Signal.user2 | Signal.terminate
        if caught & connection == connection { return .connection }
        if caught & Signal.alarm != 0 { return .backend }
        if ignored & Signal.terminate != 0 { return caught & Signal.user2 != 0 ? .checkpointer : .collector }
        return caught & Signal.user2 != 0 && ignored & Signal.interrupt != 0 ? .archiver : .backend
    }
}
