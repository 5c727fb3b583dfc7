import ClusterModel
import Dispatch
import Host
import Synchronization

/// SE13: adds a server's dependencies to its facts, and on a replica how they differ from the primary's. The primary's are stored,
/// because they are needed most when it is gone.
final class DependencyWatch: Sendable {
    private struct State: Sendable {
        var own: DependencyReader.Result?
        var unmounted: [String] = []
        var primary: DataDependencies?
        /// The start of the server that was read, or at least waited for.
        var start: String?
        var settings: ResultSettings?
        /// When the server had last read its files, as `settings` were read.
        var settingsFor: String?

        /// By output plugin.
        var pluginDifferences: [String: String] {
            guard let primary, primary.systemIdentifier == own?.dependencies.systemIdentifier else { return [:] }
            return settings?.plugins.differences(from: primary.values) ?? [:]
        }

        /// Of a replica, from its primary.
        var differences: [String] { (own?.dependencies.differences(from: primary) ?? []) + pluginDifferences.values.sorted() }
    }

    /// Limit: between two looks at what may have changed.
    private static let interval: Duration = .seconds(10)
    private static let stoppedInterval: Duration = .milliseconds(500)
    /// Limit: the first facts of a replica wait this long, so that it gets no reads before it is compared.
    private static let firstReadingTimeout: Duration = .milliseconds(500)
    /// Limit: differences in a node's report.
    private static let maximumDifferences: Int = 5
    /// Limit: a failover reloads several times in a row.
    private static let settingsInterval: Duration = .seconds(1)

    private let input: PostgresSettingsInput
    private let file: String
    private let reader: DependencyReader
    private let check: BackgroundCheck = BackgroundCheck()
    private let settingsCheck: BackgroundCheck = BackgroundCheck()
    private let stoppedCheck: BackgroundCheck = BackgroundCheck()
    private let writer: DispatchQueue = DispatchQueue(label: "pgbastion.dependencies-file")
    private let state: Mutex<State>

    init(input: PostgresSettingsInput) {
        self.input = input
        file = input.ownDirectory + "/primary-dependencies.json"
        reader = DependencyReader(input: input)
        state = Mutex(State(primary: Self.load(file: file)))
    }

    func set(primary: DataDependencies) {
        guard state.withLock({ exchange(&$0.primary, with: primary) }) != primary else { return }
        writer.async { [file] in
            // On a full disk, the value in memory serves until the daemon ends.
            do throws(BastionError) { try DurableFiles.write(try OwnJSON.encode(primary, file), to: file) } catch { return }
        }
    }

    func complete(facts: inout PostgresFacts) async {
        guard let server = facts.server else { return completeStopped(facts: &facts) }
        if state.withLock({ exchange(&$0.start, with: server.postmasterStartedAt) }) != server.postmasterStartedAt {
            let reading: Task<Void, Never> = Task {
                await self.readSettings()
                await self.read(server: server)
            }
            if server.isInRecovery { _ = await FirstResult.of(within: Self.firstReadingTimeout) { await reading.value } }
            // Begins the interval.
            check.startIfDue(interval: .zero) { await reading.value }
        } else {
            check.startIfDue(interval: Self.interval) { await self.read(server: server) }
            if state.withLock({ $0.settingsFor }) != input.filesReadAt.value {
                settingsCheck.startIfDue(interval: Self.settingsInterval) { await self.readSettings() }
            }
        }
        let known: State = state.withLock { $0 }
        guard let own = known.own, own.dependencies.systemIdentifier == server.systemIdentifier else { return }
        var readiness: Readiness = facts.readiness ?? Readiness()
        readiness.dependencies = own.dependencies
        if let failure = own.failure { readiness.problems.append(.init(message: failure, blocksRestart: false, blocksPromotion: false)) }
        if server.isInRecovery {
            input.unusablePlugins.value = known.pluginDifferences
            readiness.add(differences: Array(known.differences.prefix(Self.maximumDifferences)))
        } else {
            readiness.dependencies?.values.merge(known.settings?.plugins.offered(to: server.slots) ?? [:]) { first, _ in first }
            readiness.problems += Self.problems(ofPrimary: own)
        }
        // Without a difference, nothing is reported before the readiness check has run.
        if facts.readiness != nil || readiness.difference != nil { facts.readiness = readiness }
    }

    private func read(server: ServerFacts) async {
        guard let result = await reader.read(server: server) else { return }
        state.withLock { state in
            var own: DependencyReader.Result = result
            state.settings?.add(to: &own.dependencies)
            (state.own, state.unmounted) = (own, [])
        }
    }

    private func readSettings() async {
        let filesReadAt: String? = input.filesReadAt.value
        guard let settings = await ResultSettings.read(input: input) else { return }
        state.withLock { state in
            (state.settings, state.settingsFor) = (settings, filesReadAt)
            guard var own = state.own else { return }
            settings.add(to: &own.dependencies)
            state.own = own
        }
    }

    /// A stopped replica can be promoted too. What differed while it ran still counts.
    private func completeStopped(facts: inout PostgresFacts) {
        guard facts.dataDirectory == .present, facts.unfinishedJob == nil else {
            return state.withLock { ($0.own, $0.unmounted) = (nil, []) }
        }
        stoppedCheck.startIfDue(interval: Self.stoppedInterval) { [self] in
            let unmounted: [String] = await reader.unmountedTablespaces()
            state.withLock { $0.unmounted = unmounted }
        }
        let known: State = state.withLock { $0 }
        let earlier: [String] = known.own?.dependencies.systemIdentifier == facts.data?.systemIdentifier ? known.differences : []
        let unmounted: [String] = known.primary?.missingFiles.isEmpty == false ? [] : known.unmounted.map { "\($0) are missing" }
        guard let first = (earlier + unmounted).first else { return }
        var readiness: Readiness = facts.readiness ?? Readiness()
        readiness.add(differences: [first])
        facts.readiness = readiness
    }

    private static func problems(ofPrimary own: DependencyReader.Result) -> [Readiness.Problem] {
        let missing: [String] = own.dependencies.differences(from: nil)
        return (missing + own.staleCollations).prefix(maximumDifferences).map {
            Readiness.Problem(message: $0, blocksRestart: false, blocksPromotion: false)
        }
    }

    /// A file that cannot be read is replaced as soon as the primary reports.
    private static func load(file: String) -> DataDependencies? {
        guard let text = Files.text(of: file) else { return nil }
        do { return try OwnJSON.decode(DataDependencies.self, text, file) } catch { return nil }
    }
}
