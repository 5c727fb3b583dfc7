import ClusterModel

/// One request to a service that is no daemon of ours: no token goes with it.
package enum OutgoingCall {
    /// - Parameter tls: Whom to trust, and the client's certificate; nil: the system's authorities, and none.
    /// - Throws: `unavailable` saying what went wrong, never the address.
    package static func send(
        _ request: ClientRequest, to endpoint: Endpoint, limit: Duration, tls: ClientSettings? = nil
    ) async throws(BastionError) -> ClientAnswer {
        var settings = tls ?? ClientSettings(endpoints: [endpoint])
        settings.connectTimeout = limit
        settings.maximumAnswer = 1 << 20
        let deadline = ContinuousClock().now.advanced(by: limit)
        do throws(ExchangeFailure) {
            return try await HTTPExchange(deadline: deadline, settings: settings).run(request, to: endpoint)
        } catch {
            throw BastionError(.unavailable, error.reason)
        }
    }
}
