import ClusterModel
import Host

/// AG9: numbers of timelines that promotions elsewhere used up.
actor TimelineReserver: ServerComponent {
    let server: LocalServer
    nonisolated var unownedExecutor: UnownedSerialExecutor { server.executor.asUnownedSerialExecutor() }

    init(server: LocalServer) { self.server = server }

    /// PostgreSQL takes the first number without a history file. The files say that these branches have nothing to do with
    /// ours: a running standby passes over them, one that starts does not.
    func reserveTimeline(_ timeline: TimelineID) async throws(BastionError) {
        let facts = await reader.read()
        guard let current = facts.server?.timeline ?? facts.control?.timeline else {
            throw BastionError(.failed, "could not reserve timeline \(timeline)", detail: facts.sqlError)
        }
        if facts.server?.isInRecovery == false && current == timeline { return }
        guard current < timeline else {
            throw BastionError(
                .preconditionFailed, "cannot promote to timeline \(timeline): the server is on timeline \(current)")
        }
        var number = current.next
        while number < timeline {
            let path = input.walDirectory + "/" + TimelineHistoryFile.name(number)
            if !Files.exists(path) { try DurableFiles.write(TimelineHistoryFile.reservation, to: path) }
            number = number.next
        }
        guard !Files.exists(input.walDirectory + "/" + TimelineHistoryFile.name(timeline)) else {
            throw BastionError(.preconditionFailed, "cannot promote to timeline \(timeline): its number is used up")
        }
    }

    /// Before a start as a standby: it takes the highest number in an unbroken row of history files for its timeline, also one
    /// that is only reserved, and then waits for WAL that nobody has. Below a real file reservations stay, since replicas fetch
    /// every number in between; above the newest real one they are left from a promotion that did not happen.
    func dropReservations() throws(BastionError) {
        let numbers = (try Files.list(input.walDirectory) ?? []).compactMap(TimelineHistoryFile.timeline(ofFile:))
        var isChanged = false
        for number in numbers.sorted(by: >) {
            let path = input.walDirectory + "/" + TimelineHistoryFile.name(number)
            guard let text = try Files.read(path), TimelineHistoryFile.isReservation(text) else { break }
            try DurableFiles.remove(path)
            isChanged = true
        }
        if isChanged { try DurableFiles.flushDirectory(input.walDirectory) }
    }
}
