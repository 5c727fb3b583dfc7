import Glibc

/// What the kernel knows of a peer (TCP_INFO), as far as it tells a dead host from a quiet or slow one.
///
/// TCP_USER_TIMEOUT would be simpler, but it also ends a connection whose live peer keeps its window shut, for instance
/// a server that waits for a lock in the middle of COPY (measured: given up after 3.5 s with a limit of 3 s).
struct PeerSigns: Sendable {
    /// Time since the last acknowledgement or data.
    var silence: Duration
    var unacknowledged: Int
    var retransmissions: Int
    /// Unanswered probes of a shut window or of an idle connection.
    var probes: Int

    func showDeath(after limit: Duration) -> Bool {
        silence >= limit && ((unacknowledged > 0 && retransmissions >= 2) || probes >= 2)
    }

    /// nil for a socket that is closed.
    static func read(_ descriptor: Int32) -> PeerSigns? {
        var info = tcp_info()
        var length = socklen_t(MemoryLayout<tcp_info>.size)
        guard getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &length) == 0 else { return nil }
        return PeerSigns(
            silence: .milliseconds(Int64(min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv))), unacknowledged: Int(info.tcpi_unacked),
            retransmissions: Int(info.tcpi_retransmits), probes: Int(info.tcpi_probes))
    }
}
