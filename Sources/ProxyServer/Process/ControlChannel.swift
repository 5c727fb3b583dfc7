import CLinux
import Dispatch
import FoundationEssentials
import Glibc

/// One end of the connection between a daemon and a proxy process: JSON messages over SOCK_SEQPACKET, with descriptors.
///
/// One thread receives; any thread may send.
final class ControlChannel<Incoming: Decodable & Sendable, Outgoing: Encodable & Sendable>: Sendable {
    enum Received {
        case message(Incoming, descriptors: [Int32])
        /// From another version of the program, which knows more.
        case unknown
        case end
    }

    /// A message is cut into packets of this size. The first byte of each says whether another follows.
    private static var packetSize: Int { 32_768 }
    /// Limit: a peer that takes no packet for this long is given up.
    private static var sendTimeoutSeconds: Int { 5 }

    let descriptor: Int32
    let peerProcessID: Int32
    private let queue: DispatchQueue = DispatchQueue(label: "pgbastion.proxy.channel", qos: .userInteractive)

    /// Closes `descriptor` and fails unless the peer runs as the same user.
    init?(descriptor: Int32) {
        var (process, user): (pid_t, uid_t) = (0, 0)
        guard descriptor >= 0, pgb_peer_credentials(descriptor, &process, &user) == 0, user == geteuid() else {
            if descriptor >= 0 { close(descriptor) }
            return nil
        }
        self.descriptor = descriptor
        peerProcessID = process
        _ = fcntl(descriptor, F_SETFL, 0)
        setTimeout(SO_SNDTIMEO, seconds: Self.sendTimeoutSeconds)
    }

    deinit { close(descriptor) }

    /// 0 waits for ever.
    func setReceiveTimeout(seconds: Int) { setTimeout(SO_RCVTIMEO, seconds: seconds) }

    private func setTimeout(_ name: Int32, seconds: Int) {
        var time: timeval = timeval(tv_sec: seconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, name, &time, socklen_t(MemoryLayout<timeval>.size))
    }

    func send(_ message: Outgoing) { queue.async { self.write(message, descriptors: []) } }

    /// Returns when this message and all before it are with the kernel, or the channel has ended.
    func sendAndWait(_ message: Outgoing, descriptors: [Int32] = []) { queue.sync { write(message, descriptors: descriptors) } }

    /// Both sides see the end, also a thread that waits in `receive`.
    func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

    private func write(_ message: Outgoing, descriptors: [Int32]) {
        var rest: ArraySlice<UInt8>
        do { rest = Array(try JSONEncoder().encode(message))[...] } catch { return shutDown() }
        while !rest.isEmpty {
            let isLast: Bool = rest.count < Self.packetSize
            let packet: [UInt8] = [isLast ? 0 : 1] + rest.prefix(Self.packetSize - 1)
            let sent: Int = pgb_send_with_descriptors(descriptor, packet, packet.count, descriptors, isLast ? Int32(descriptors.count) : 0)
            guard sent == packet.count else { return shutDown() }
            rest = rest.dropFirst(Self.packetSize - 1)
        }
    }

    func receive() -> Received {
        var bytes: Data = Data()
        var descriptors: [Int32] = [Int32](repeating: -1, count: Int(PGB_MAX_DESCRIPTORS))
        var descriptorCount: Int32 = 0
        while true {
            let packet: [UInt8] = [UInt8](unsafeUninitializedCapacity: Self.packetSize) { buffer, count in
                count = max(
                    0, pgb_receive_with_descriptors(descriptor, buffer.baseAddress, Self.packetSize, &descriptors, &descriptorCount))
            }
            // Linux reports a peer that closed with unread messages once, ahead of what that peer had sent.
            if packet.isEmpty, exchange(&errno, with: 0) == ECONNRESET { continue }
            guard let hasMore = packet.first else { return .end }
            bytes.append(contentsOf: packet.dropFirst())
            if hasMore == 0 { break }
        }
        descriptors.removeLast(descriptors.count - Int(descriptorCount))
        do { return .message(try JSONDecoder().decode(Incoming.self, from: bytes), descriptors: descriptors) } catch {
            for unused in descriptors { close(unused) }
            return .unknown
        }
    }
}
