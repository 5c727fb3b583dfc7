import ClusterModel
import ConfigFiles
import Dispatch
import Glibc
import Host
import LocalNode
import NodeCore
import PostgresControl
import Synchronization

/// Runs the operator's programs (`hooks.*`) beside everything else: neither the guard nor the core waits for one.
///
/// One program at a time: what still runs when the next change comes is ended, since it tells of what is no longer so. `on_reload` and
/// `before_promotion` have places of their own.
final class HookDesk: Sendable {
    private enum Place: Hashable { case changes, reload, promotion }
    private struct Occupation {
        /// Counts the calls: only the last one is of interest.
        var latest: UInt64 = 0
        var program: HookProgram?
    }

    private let node: NodeName
    private let settings: Mutex<NodeConfiguration>
    private let places = Mutex<[Place: Occupation]>([:])
    /// Appointments whose `before_promotion` has not been answered.
    private let unanswered = Mutex<Set<FencingToken>>([])
    private let queues: [Place: DispatchQueue]
    private let log: @Sendable (NodeEvent) -> Void
    private let answer: @Sendable (FencingToken, String?) -> Void

    package init(
        _ configuration: NodeConfiguration, log: @escaping @Sendable (NodeEvent) -> Void,
        answer: @escaping @Sendable (FencingToken, String?) -> Void
    ) {
        node = configuration.node.name
        settings = Mutex(configuration)
        self.log = log
        self.answer = answer
        queues = Dictionary(
            uniqueKeysWithValues: [Place.changes, .reload, .promotion].map { ($0, DispatchQueue(label: "pgbastion.hooks.\($0)")) })
    }

    func reload(_ configuration: NodeConfiguration) { settings.withLock { $0 = configuration } }

    /// Never waits.
    package func run(_ call: HookCall) {
        let configuration = settings.withLock { $0 }
        let arguments = configuration.hooks.arguments(of: call.action)
        guard !arguments.isEmpty else {
            if let token = call.token { answer(token, nil) }
            return
        }
        let place: Place = call.action == .onReload ? .reload : call.action == .beforePromotion ? .promotion : .changes
        let (number, former) = places.withLock { places in
            places[place, default: Occupation()].latest += 1
            return (places[place]?.latest ?? 0, places[place]?.program)
        }
        former?.end("\(call.action.rawValue) came next")
        let hooks: NodeConfiguration.Hooks = configuration.hooks
        if let token = call.token {
            unanswered.withLock { _ = $0.insert(token) }
            // The Raft leader waits for the answer, and a program that runs as root or hangs in the kernel cannot be killed.
            DispatchQueue.global().asyncAfter(deadline: .now() + hooks.promotionTimeLimit.inSeconds + 3) {
                self.resolve(token: token, end: .ended("it ran for longer than \(DurationValue(hooks.promotionTimeLimit))"), hooks: hooks)
            }
        }
        let added: [String] = [call.action.rawValue, call.role.text(hooks), configuration.cluster.name]
        queues[place]?.async {
            let end = self.carryOut(call, arguments + added, self.environment(call, configuration), hooks, place, number)
            if let token = call.token { self.resolve(token: token, end: end, hooks: hooks) }
        }
    }

    /// nil if none is configured.
    var postInit: PostInitHook? {
        let configuration: NodeConfiguration = settings.withLock { $0 }
        guard let postgres = configuration.postgresql, !configuration.hooks.postInit.isEmpty else { return nil }
        return PostInitHook(parameters: postgres.initialParameters.merging(postgres.localParameters) { _, local in local }) { server in
            await withCheckedContinuation { continuation in
                self.queues[.changes]?.async { continuation.resume(returning: self.runPostInit(server: server).failure) }
            }
        }
    }

    private func runPostInit(server: PostInitHook.Server) -> HookProgram.End {
        var configuration: NodeConfiguration = settings.withLock { $0 }
        configuration.postgresql?.dataDirectory = server.dataDirectory
        let call: HookCall = HookCall(.postInit, .primary)
        let variables: [String] =
            environment(call, configuration).filter { !$0.hasPrefix("PGHOST=") }
            + ["PGHOST=\(server.socketDirectory)", "PGUSER=\(configuration.postgresql?.superuser ?? "")"]
        let number: UInt64 = places.withLock { $0[.changes]?.latest ?? 0 }
        return carryOut(call, configuration.hooks.postInit + [server.connectionString], variables, configuration.hooks, .changes, number)
    }

    /// Only a status refuses unless the hook is required, or a typing error would keep the cluster without a primary.
    private func resolve(token: FencingToken, end: HookProgram.End, hooks: NodeConfiguration.Hooks) {
        guard unanswered.withLock({ $0.remove(token) }) != nil else { return }
        if case .exited(let status) = end, status != 0 { return answer(token, "the hook before_promotion refused it (status \(status))") }
        answer(token, hooks.isBeforePromotionRequired ? end.failure.map { "the required hook before_promotion failed: \($0)" } : nil)
    }

    /// The daemon ends, and nobody would hold its programs to their time any more. Limit: they get 3 s, since one may tell of just that.
    func stop() async {
        let ended = DispatchGroup()
        for queue in queues.values { queue.async(group: ended) {} }
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(3)) { self.endAll() }
        await withCheckedContinuation { continuation in ended.notify(queue: .global()) { continuation.resume() } }
    }

    private func endAll() {
        let programs = places.withLock { places in
            for place in queues.keys { places[place, default: Occupation()].latest += 1 }
            return places.values.compactMap(\.program)
        }
        for program in programs { program.end("the daemon stops") }
    }

    private func isLatest(_ number: UInt64, _ place: Place) -> Bool { places.withLock { $0[place]?.latest ?? 0 == number } }

    private func carryOut(
        _ call: HookCall, _ arguments: [String], _ environment: [String], _ hooks: NodeConfiguration.Hooks, _ place: Place, _ number: UInt64
    ) -> HookProgram.End {
        let fields = ["hook": call.action.rawValue, "role": call.role.text(hooks)]
        let limit = call.token == nil ? hooks.timeLimit : hooks.promotionTimeLimit
        guard isLatest(number, place) else {
            log(NodeEvent(.warning, "hook.skipped", "\(call.action.rawValue) is skipped: another change superseded it", fields))
            return .ended("another change superseded it")
        }
        let redactor: Redactor = Redactor(words: FreeText.words(ofArguments: hooks.arguments(of: call.action)))
        let end: HookProgram.End
        do throws(BastionError) {
            let program = try HookProgram(arguments, environment: environment)
            places.withLock { $0[place, default: Occupation()].program = program }
            if !isLatest(number, place) { program.end("another change came") }
            log(NodeEvent(.info, "hook.started", "\(call.action.rawValue) runs", fields.merging(["pid": "\(program.pid)"]) { a, _ in a }))
            end = program.wait(within: limit) { self.log(NodeEvent(.info, "hook.output", redactor.redact(text: $0), fields)) }
            places.withLock { $0[place]?.program = nil }
        } catch {
            log(NodeEvent(.error, "hook.failed", error.message, fields.merging(["detail": error.detail ?? ""]) { a, _ in a }))
            return .ended("\(error.message): \(error.detail ?? "")")
        }
        tell(call, end, fields)
        return end
    }

    private func tell(_ call: HookCall, _ end: HookProgram.End, _ fields: [String: String]) {
        let name = call.action.rawValue
        switch end {
        case .exited(0): log(NodeEvent(.info, "hook.ended", "\(name) has ended", fields))
        case .exited(let status): log(NodeEvent(.warning, "hook.failed", "\(name) exited with status \(status)", fields))
        case .signalled(let signal): log(NodeEvent(.warning, "hook.failed", "\(name) was terminated by signal \(signal)", fields))
        case .ended(let reason): log(NodeEvent(.warning, "hook.stopped", "\(name) was stopped: \(reason)", fields))
        }
    }

    /// Nothing is inherited but what a program needs; documented in docs/hooks.md.
    private func environment(_ call: HookCall, _ configuration: NodeConfiguration) -> [String] {
        let postgres = configuration.postgresql
        let user = UserAccount.current
        var values = [
            "PATH": [configuration.programDirectory, "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"].compactMap { $0 }
                .joined(separator: ":"),
            "LANG": "C.UTF-8", "PGBASTION_HOOK": call.action.rawValue, "PGBASTION_ROLE": call.role.rawValue,
            "PGBASTION_CLUSTER": configuration.cluster.name, "PGBASTION_NODE": node.rawValue,
        ]
        values["HOME"] = user?.home
        values["USER"] = user?.name
        values["PGBASTION_PREVIOUS_ROLE"] = call.previousRole?.rawValue
        values["PGBASTION_PRIMARY"] = call.primary?.rawValue
        values["PGBASTION_TIMELINE"] = call.timeline.map { "\($0)" }
        values["PGBASTION_OPERATION"] = call.operationID
        values["PGBASTION_OPERATION_KIND"] = call.operationKind
        values["PGBASTION_PREVIOUS_PRIMARY"] = call.previousPrimary?.rawValue
        values["PGDATA"] = postgres?.dataDirectory
        values["PGPORT"] = postgres.map { "\($0.port)" }
        values["PGHOST"] = postgres.map { $0.connection.isSocketDirectory ? $0.connection.host : configuration.node.runDirectory }
        return values.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    }
}

extension HookProgram.End {
    /// nil: it succeeded.
    fileprivate var failure: String? {
        switch self {
        case .exited(0): nil
        case .exited(let status): "it exited with status \(status)"
        case .signalled(let signal): "it was terminated by signal \(signal)"
        case .ended(let reason): reason
        }
    }
}

extension HookRole {
    fileprivate func text(_ hooks: NodeConfiguration.Hooks) -> String { self == .primary ? hooks.primaryName.rawValue : rawValue }
}
