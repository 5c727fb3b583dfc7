import ClusterModel
import Glibc
import Host

/// Whether anybody accepts connections at an address. Knows nothing of the members' protocol, on purpose.
package enum ListenerCheck {
    /// One answer for each address, in their order; false as well where a name cannot be resolved.
    package static func listening(_ addresses: [MemberProbe.Address], within limit: Duration) -> [Bool] {
        var isOpen = addresses.map { _ in false }
        var waiting: [(index: Int, descriptor: Int32)] = []
        for (index, address) in addresses.enumerated() {
            switch begin(address) {
            case .connected: isOpen[index] = true
            case .waiting(let descriptor): waiting.append((index, descriptor))
            case .refused: break
            }
        }
        defer { for entry in waiting { close(entry.descriptor) } }
        let end = ContinuousClock.now + limit
        while !waiting.isEmpty {
            let left = end - ContinuousClock.now
            guard left > .zero else { break }
            var polled = waiting.map { pollfd(fd: $0.descriptor, events: Int16(POLLOUT), revents: 0) }
            guard poll(&polled, nfds_t(polled.count), Int32(left.components.seconds * 1000 + 100)) >= 0 || errno == EINTR else { break }
            for (entry, state) in zip(waiting, polled) where state.revents != 0 {
                isOpen[entry.index] = result(entry.descriptor) == 0
                close(entry.descriptor)
            }
            waiting = zip(waiting, polled).filter { $1.revents == 0 }.map { $0.0 }
        }
        return isOpen
    }

    private enum Attempt {
        case connected, refused
        case waiting(Int32)
    }

    private static func begin(_ address: MemberProbe.Address) -> Attempt {
        guard let target = IPSocketAddress.resolve(address.host, port: address.port).first else { return .refused }
        let descriptor = target.makeSocket()
        guard descriptor >= 0 else { return .refused }
        if target.withPointer({ connect(descriptor, $0, $1) }) == 0 {
            close(descriptor)
            return .connected
        }
        guard errno == EINPROGRESS else {
            close(descriptor)
            return .refused
        }
        return .waiting(descriptor)
    }

    /// How the attempt ended: 0, or the error.
    private static func result(_ descriptor: Int32) -> Int32 {
        var error: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &length) == 0 ? error : errno
    }
}
