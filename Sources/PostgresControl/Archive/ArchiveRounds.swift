import ClusterModel

/// Runs the rounds of `ArchiveKeeper` off the health check's path.
final class ArchiveRounds: Sendable {
    /// Limit: between two rounds of a primary. Its successor may archive again what was archived in this time.
    private static let interval: Duration = .seconds(5)
    /// Limit: the core repeats its news at every evaluation.
    private static let minimumInterval: Duration = .milliseconds(200)

    private let keeper: ArchiveKeeper
    private let rounds: BackgroundCheck = BackgroundCheck()

    init(keeper: ArchiveKeeper) { self.keeper = keeper }

    /// The core repeats it until the facts show it.
    func store(primaryProgress progress: ArchiveProgress?) {
        rounds.startIfDue(interval: Self.minimumInterval) { [self] in
            do throws(BastionError) { try await keeper.follow(progress: progress) } catch { return }
        }
    }

    /// A round that fails is repeated, and `ArchiveFacts` shows an archiver that does not advance.
    func startIfDue(facts: PostgresFacts) {
        guard let server = facts.server, !server.isInRecovery, let archive = facts.archive,
            archive.isEnabled || facts.archiveProgress != nil
        else { return }
        rounds.startIfDue(interval: Self.interval) { [self] in
            do throws(BastionError) { try await keeper.lead(server: server, archive: archive) } catch { return }
        }
    }
}
