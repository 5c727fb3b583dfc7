import ClusterModel
import FailoverCore

/// Operator requests on the leader: those deferred until it has heard from its peers, and the metadata of recent ones.
struct RequestTracker: Sendable {
    /// Limit: further requests are checked at once, as if every peer not yet heard were down.
    private static let deferredCapacity: Int = 16
    /// Limit: the oldest request is forgotten first.
    private static let recentCapacity: Int = 64

    private var deferred: [ArrivedRequest] = []
    private var recent: [AskedRequest] = []

    var hasDeferred: Bool { !deferred.isEmpty }

    /// - Returns: false if the queue is full.
    mutating func deferIfPossible(_ request: ArrivedRequest) -> Bool {
        guard deferred.count < Self.deferredCapacity else { return false }
        deferred.append(request)
        return true
    }

    mutating func removeDeferred() -> [ArrivedRequest] {
        let waiting: [ArrivedRequest] = deferred
        deferred = []
        return waiting
    }

    mutating func record(_ request: ClusterRequest, id: UInt64, metadata: RequestMetadata) {
        recent.append(AskedRequest(id: id, name: request.name, metadata: metadata))
        if recent.count > Self.recentCapacity { recent.removeFirst() }
    }

    func metadata(for trace: RequestID?) -> RequestMetadata? {
        guard let trace else { return nil }
        return recent.last { $0.metadata.requestID == trace }?.metadata
    }

    mutating func remove(id: UInt64) -> AskedRequest? {
        // The steps of scheduled operations share one id.
        guard let position = recent.lastIndex(where: { $0.id == id }) else { return nil }
        return recent.remove(at: position)
    }
}

/// What an operator asked for, as it arrived.
struct ArrivedRequest: Sendable {
    var id: UInt64
    var request: ClusterRequest
    var metadata: RequestMetadata
    var peer: PeerIdentity?
}

/// A request of an operator that this leader received.
struct AskedRequest: Sendable {
    var id: UInt64
    var name: String
    var metadata: RequestMetadata
}
