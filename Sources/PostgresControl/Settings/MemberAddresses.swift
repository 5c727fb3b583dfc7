import Synchronization

/// The addresses from which the service roles may connect. They are set synchronously, because tasks do not start in order.
final class MemberAddresses: Sendable {
    private struct State: Sendable {
        var addresses: [String]
        var revision: UInt64 = 0
    }

    private let state: Mutex<State>

    init(initial addresses: [String]) { state = Mutex(State(addresses: addresses)) }

    var current: [String] { state.withLock { $0.addresses } }

    /// Increases with every change, also with one back to an earlier list: the files may have the list in between.
    var revision: UInt64 { state.withLock { $0.revision } }

    func set(addresses: [String]) {
        state.withLock { if $0.addresses != addresses { $0 = State(addresses: addresses, revision: $0.revision + 1) } }
    }
}
