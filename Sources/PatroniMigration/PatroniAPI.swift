import ClusterModel
import FoundationEssentials
import HTTPAPI

/// The REST API of this node's Patroni, and of the other members.
struct PatroniAPI: Sendable {
    /// Limit: for one request.
    private static let timeout: Duration = .seconds(5)

    private let own: Endpoint
    private let tls: ClientSettings
    private let credentials: Secret?

    /// Connects as `patronictl` would.
    package init(local: JSONValue) throws(BastionError) {
        let typed: String = local.text(at: "restapi.connect_address") ?? local.text(at: "restapi.listen") ?? ""
        guard let place = PatroniAddress(typed, defaultPort: 8008) else {
            throw BastionError(.invalidConfiguration, "Patroni's configuration has no usable restapi.listen or restapi.connect_address")
        }
        let host: String = place.specificHost ?? "127.0.0.1"
        own = local.text(at: "restapi.certfile") == nil ? .http(host: host, port: place.port) : .https(host: host, port: place.port)
        let section: String = local.text(at: "ctl.certfile") == nil ? "restapi" : "ctl"
        tls = ClientSettings(
            endpoints: [own], authorityFile: local.text(at: "ctl.cacert") ?? local.text(at: "restapi.cafile"),
            certificateFile: local.text(at: "\(section).certfile"),
            keyFile: local.text(at: "\(section).keyfile") ?? local.text(at: "\(section).certfile"),
            isInsecure: local.member(at: "ctl.insecure")?.isOn == true)
        let login: JSONValue? = local.member(at: "ctl.authentication") ?? local.member(at: "restapi.authentication")
        credentials =
            login?.text(at: "username").map { Secret("\($0):\(login?.text(at: "password") ?? "")") }
            ?? (local.text(at: "ctl.auth") ?? local.text(at: "restapi.auth")).map { Secret($0) }
    }

    package var address: String { own.description }

    func get(path: String) async throws(BastionError) -> JSONValue { try await send(ClientRequest(method: "GET", path: path), to: own) }

    /// What that member's own Patroni says of itself.
    func status(of member: PatroniMember) async throws(BastionError) -> JSONValue {
        let endpoint: Endpoint = try Endpoint(member.apiURL.hasSuffix("/patroni") ? String(member.apiURL.dropLast(8)) : member.apiURL)
        return try await send(ClientRequest(method: "GET", path: "/patroni"), to: endpoint)
    }

    /// As `patronictl pause --wait` and `patronictl resume --wait`: returns when every member has noticed.
    package func set(paused: Bool) async throws(BastionError) {
        let cluster: PatroniCluster = PatroniCluster(try await get(path: "/cluster"))
        if cluster.isPaused != paused {
            let pause: PatroniOverride = .pause(in: try await get(path: "/config"))
            try await patch(
                change: paused ? pause.applyingPatch : pause.restoringPatch,
                hint: "run `patronictl \(paused ? "pause" : "resume") --wait` yourself, then repeat this step")
        }
        for member in cluster.members {
            try await Polling.wait(for: "Patroni on \(member.name) to \(paused ? "pause" : "resume")") { () async throws(BastionError) in
                (try await status(of: member)["pause"]?.isOn == true) == paused
            }
        }
    }

    /// Changes the dynamic configuration.
    func patch(change: JSONValue, hint: String) async throws(BastionError) {
        var request: ClientRequest = ClientRequest(method: "PATCH", path: "/config", body: change.bytes)
        if let credentials { request.headers = [("Authorization", "Basic " + Data(credentials.revealed.utf8).base64EncodedString())] }
        do throws(BastionError) { _ = try await send(request, to: own) } catch {
            throw BastionError(error.code, error.message, detail: error.detail, hint: hint)
        }
    }

    private func send(_ request: ClientRequest, to endpoint: Endpoint) async throws(BastionError) -> JSONValue {
        let failure: String = "could not \(request.method) \(endpoint)\(request.path) of Patroni"
        let answer: ClientAnswer
        do throws(BastionError) { answer = try await OutgoingCall.send(request, to: endpoint, limit: Self.timeout, tls: tls) } catch {
            throw BastionError(.unavailable, failure, detail: error.message)
        }
        guard answer.status == 200 else { throw BastionError(.unavailable, failure, detail: "HTTP status \(answer.status)") }
        guard let value = JSONValue(parsing: String(decoding: answer.body, as: UTF8.self)), value.members != nil else {
            throw BastionError(.unavailable, failure, detail: "the answer is not a JSON object")
        }
        return value
    }
}

/// Waits for another program.
enum Polling {
    /// Limit: Patroni acts once per `loop_wait`, which is 10 s by default.
    private static let timeout: Duration = .seconds(120)

    /// An error of `condition` means "not yet", and is reported if the time runs out.
    static func wait(for subject: String, until condition: () async throws(BastionError) -> Bool) async throws(BastionError) {
        let deadline: ContinuousClock.Instant = .now + timeout
        var last: BastionError?
        while ContinuousClock.now < deadline {
            do throws(BastionError) {
                if try await condition() { return }
                last = nil
            } catch {
                last = error
            }
            do { try await Task.sleep(for: .milliseconds(200)) } catch { break }
        }
        throw BastionError(
            .timeout, "timed out waiting for \(subject)",
            detail: last.map { [$0.message, $0.detail].compactMap(\.self).joined(separator: ": ") },
            hint: "see `journalctl -u pgbastion -u 'patroni*'`, then repeat this step")
    }
}
