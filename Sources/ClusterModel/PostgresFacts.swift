/// What one node knows of its own PostgreSQL, from files and from SQL. A fact that could not be read is nil; nothing is
/// guessed. Sources: the data directory, `pg_controldata`, SQL over the local socket, the storage probe.
package struct PostgresFacts: Sendable, Codable, Hashable {
    package var dataDirectory: DataDirectoryState
    /// `pg_control`, read from the file; nil when there is none.
    package var control: ControlFile?
    /// The running server as SQL shows it; nil when it does not accept a connection.
    package var server: ServerFacts?
    /// Why `server` is nil although a connection was tried.
    package var sqlError: String?
    package var storage: StorageHealth
    /// A marker of an unfinished rewind or clone lies beside the data directory (D48).
    package var unfinishedJob: UnfinishedJob?
    /// Drawn anew at the point of no return of a clone, rewind or restore; kept beside the directory.
    package var dataID: DataID?
    /// Read before the first of these facts was; nil when the reader does not say.
    package var begunAt: ClockStamp?
    /// Of a server that leaves a check unanswered: for how long it has answered no connection and none of its processes has worked.
    /// nil while it does either.
    package var stillMilliseconds: Int64?
    /// For how long the postmaster has been stopped by a signal while a connection waited for it, whatever its sessions do. nil while
    /// it works.
    package var stoppedMilliseconds: Int64?
    /// DE12; nil while logins work, or fail for a reason that is not the server's own.
    package var loginRefusal: LoginRefusal?
    /// Of a server that runs and accepts no session yet; nil otherwise.
    package var startup: StartupFacts?
    /// nil while no recovery or checkpoint advances, and on a replica that streams.
    package var progress: ServerProgress?
    /// Of a server that does not run because PostgreSQL refused to start; nil otherwise.
    package var refusal: StartRefusal?
    /// What a person must do about WAL that a rewind or copy replaced before it was archived; nil: there is none.
    package var unarchivedWAL: String?
    /// The highest timeline number in the WAL archive (D59); nil: not known.
    package var archivedTimeline: TimelineID?
    /// The data are from a backup, and the WAL since then may be in the archive alone; nil: they are not.
    package var needsArchive: Bool?
    /// `postgresql.clone.methods` says how WAL comes from the archive; nil: it does not.
    package var restoresWAL: Bool?
    /// nil: the data directory needs no archive recovery.
    package var pendingRecovery: PendingRecovery?
    /// Where a recent recovery of these data from a backup ended.
    package var recovered: RecoveredPoint?
    /// `postgresql.bootstrap.method` is set; nil: it is not.
    package var hasBootstrapMethod: Bool?
    /// nil: not checked yet, or the node's version does not check.
    package var readiness: Readiness?
    /// nil: the server has not answered recently, or the node's version does not ask.
    package var archive: ArchiveFacts?
    /// D46: as this node has stored it; nil: the cluster does not archive, or no primary has said so.
    package var archiveProgress: ArchiveProgress?
    /// The last archive recovery may have left out archived WAL, and waits for an operator; nil otherwise.
    package var isRecoveryDoubtful: Bool?
    /// The cluster was made from a backup, and nobody has decided about its WAL archive; nil otherwise.
    package var awaitsArchiveChoice: Bool?
    /// nil: there are no rules yet, or the node's version does not report them.
    package var access: AccessFacts?
    /// nil: there is no data directory, or the node's version does not report it.
    package var data: DataVersion?
    /// nil: the node has no files of a major upgrade.
    package var upgrade: UpgradeProgress?

    package init(dataDirectory: DataDirectoryState, storage: StorageHealth = .healthy) {
        self.dataDirectory = dataDirectory
        self.storage = storage
    }

    /// Which data these are (D60); nil while nobody knows. An interrupted rewind may have left half a control file.
    package var systemIdentifier: UInt64? {
        unfinishedJob == .rewind ? nil : control?.systemIdentifier ?? server?.systemIdentifier
    }

    /// Limit: a pause of a second or two is nobody's business (D63).
    package static let longestPause = Duration.seconds(3)

    /// DE3, DE12: sessions that are open may go on, and nobody new gets in.
    package var refusesSessions: Bool { isPostmasterStopped || loginRefusal?.isPersistent == true }

    /// DE3: by a signal, and for longer than a pause.
    package var isPostmasterStopped: Bool {
        stoppedMilliseconds.map { Duration.milliseconds($0) >= PostgresFacts.longestPause } ?? false
    }

    /// Its postmaster cannot hear that it is to stop.
    package var ignoresStop: Bool {
        isPostmasterStopped || stillMilliseconds.map { Duration.milliseconds($0) >= .seconds(2) } ?? false
    }

    /// Why clients cannot use this server; nil while they can.
    package var outage: String? {
        if server == nil { return sqlError ?? "PostgreSQL does not run" }
        if isPostmasterStopped { return "the postmaster was stopped by a signal; no new connection is answered" }
        return refusesSessions ? loginRefusal?.text : nil
    }
}

/// Starts in a row that ended before the server answered.
package struct StartRefusal: Sendable, Codable, Hashable {
    package var count: Int
    /// PostgreSQL's own line.
    package var reason: String
    package init(count: Int, reason: String) {
        self.count = count
        self.reason = reason
    }
}

/// What the startup process of a server does before the first session.
package struct StartupFacts: Sendable, Codable, Hashable {
    /// As PostgreSQL names it, for example `waiting for 000000030000000000000002`.
    package var activity: String
    /// Bytes it has read from disks. Together with `activity` it changes as long as recovery goes on.
    package var bytesRead: UInt64
    /// WAL arrives from an upstream.
    package var isStreaming: Bool
    /// It computes or waits for a disk, not for WAL.
    package var isBusy: Bool
    package init(activity: String, bytesRead: UInt64, isStreaming: Bool, isBusy: Bool) {
        self.activity = activity
        self.bytesRead = bytesRead
        self.isStreaming = isStreaming
        self.isBusy = isBusy
    }
}

package enum DataDirectoryState: String, Sendable, Codable, Hashable { case missing, empty, present }

/// Result of the storage probe (DE4-DE6): write and fsync of a small file, on a thread of its own.
package enum StorageHealth: String, Sendable, Codable, Hashable {
    case healthy, stalled, full, broken

    /// A disk is reported as stalled once a write has taken this long.
    package static let stallThreshold: Duration = .seconds(2)
}

/// What `pg_controldata` prints, as far as decisions need it.
package struct ControlFile: Sendable, Codable, Hashable {
    package enum State: String, Sendable, Codable, Hashable {
        case startingUp = "starting up"
        case shutDown = "shut down"
        case shutDownInRecovery = "shut down in recovery"
        case shuttingDown = "shutting down"
        case inCrashRecovery = "in crash recovery"
        case inArchiveRecovery = "in archive recovery"
        case inProduction = "in production"
    }
    package var systemIdentifier: UInt64
    package var state: State
    /// The timeline of the latest checkpoint.
    package var timeline: TimelineID
    package var checkpointLSN: LSN
    package var redoLSN: LSN
    package var minimumRecoveryLSN: LSN
    package var minimumRecoveryTimeline: TimelineID
    package var hasChecksums: Bool
    package var logHints: Bool
    package init(
        systemIdentifier: UInt64, state: State, timeline: TimelineID, checkpointLSN: LSN, redoLSN: LSN,
        minimumRecoveryLSN: LSN, minimumRecoveryTimeline: TimelineID, hasChecksums: Bool, logHints: Bool
    ) {
        self.systemIdentifier = systemIdentifier
        self.state = state
        self.timeline = timeline
        self.checkpointLSN = checkpointLSN
        self.redoLSN = redoLSN
        self.minimumRecoveryLSN = minimumRecoveryLSN
        self.minimumRecoveryTimeline = minimumRecoveryTimeline
        self.hasChecksums = hasChecksums
        self.logHints = logHints
    }
}

/// A running server, read in one SQL statement batch.
package struct ServerFacts: Sendable, Codable, Hashable {
    package var versionNumber: Int
    package var systemIdentifier: UInt64
    package var isInRecovery: Bool
    /// Of the running WAL: `pg_control_checkpoint` is late after a promotion, so this is taken from the current WAL file
    /// name on a primary, and from the receiver or the replayed timeline on a replica.
    package var timeline: TimelineID
    /// Primary: end of flushed WAL. Replica: nil.
    package var flushLSN: LSN?
    /// Replica: received and flushed by the receiver, also after it stopped.
    package var receivedLSN: LSN?
    package var replayedLSN: LSN?
    package var isReplayPaused: Bool
    package var receiver: ReceiverFacts?
    package var replicas: [StreamingReplica]
    package var slots: [SlotFacts]
    /// As a new session sees it.
    package var synchronousStandbyNames: String
    package var primaryConninfoHost: String?
    package var primaryConninfoPort: Int?
    package var longestTransactionSeconds: Double?
    package var isBaseBackupRunning: Bool
    package var pendingRestart: Bool
    /// Names of the settings whose value in a file needs a restart; nil when the reader does not say.
    package var pendingRestartSettings: [String]?
    /// Running values of `PostgresParameterRules.commandLine`.
    package var commandLineValues: [String: Int]?
    /// What the next start would give the server; a standby's WAL may demand more.
    package var commandLineWanted: [String: Int]?
    /// Replica: PostgreSQL paused replay because these settings are lower than on the primary; nil: it did not.
    package var insufficientSettings: [String]?
    /// Primary: how the service roles differ from what pgbastion set up (AG23); nil: no difference is known.
    package var roleProblems: [String]?
    package var connections: Int
    package var postmasterStartedAt: String?
    /// It was in recovery when this node found it, started by somebody else; nil when that is not known (P01).
    package var foundInRecovery: Bool?
    /// The switch points of the running server's history, oldest first; empty on timeline 1.
    package var history: [TimelineSwitch]
    /// Primary: a replica that ends before this position cannot stream from here; nil when the reader does not say.
    package var oldestWAL: LSN?
    /// Primary without synchronous names: commits that still wait for a standby; nil when the reader does not say.
    package var commitsWaiting: Int?
    /// Grows by one with every transaction that writes. A replica has the same count, and a restart does not change it; nil when the
    /// reader does not say.
    package var transactions: UInt64?
    /// nil when the reader does not say.
    package var encryption: EncryptionFacts?
    /// `recovery_min_apply_delay` as PostgreSQL shows it; nil when it is 0.
    package var applyDelay: String?
    /// Replica that does not stream: replay waits for the delay, a pause or a session, not for WAL. nil otherwise.
    package var isReplayHeld: Bool?
    /// Replica: the newest timeline in its `pg_wal`, if it has not reached that one and knows an older branch that leads elsewhere.
    /// A running server that has made that branch its recovery target never leaves it. nil otherwise.
    package var blockedTimeline: TimelineID?

    package init(versionNumber: Int, systemIdentifier: UInt64, isInRecovery: Bool, timeline: TimelineID) {
        self.versionNumber = versionNumber
        self.systemIdentifier = systemIdentifier
        self.isInRecovery = isInRecovery
        self.timeline = timeline
        isReplayPaused = false
        replicas = []
        slots = []
        synchronousStandbyNames = ""
        isBaseBackupRunning = false
        pendingRestart = false
        connections = 0
        history = []
    }
}

/// Whether other nodes can insist on TLS when they connect to a server (AG24).
package struct EncryptionFacts: Sendable, Codable, Hashable {
    /// The running value of `ssl`.
    package var isOn: Bool
    /// A connection as other nodes make it was tried, and both sides proved that they know the password.
    package var isProven = false
    /// Why the last attempt failed.
    package var problem: String?
    package init(isOn: Bool) { self.isOn = isOn }
}

/// `pg_stat_wal_receiver`.
package struct ReceiverFacts: Sendable, Codable, Hashable {
    package var status: String
    package var host: String?
    package var port: Int?
    package var flushedLSN: LSN?
    package var timeline: TimelineID?
    /// The end of WAL that the sender last spoke of; nil when the reader does not say.
    package var upstreamEnd: LSN?
    package init(status: String, host: String? = nil, port: Int? = nil, flushedLSN: LSN? = nil, timeline: TimelineID? = nil) {
        self.status = status
        self.host = host
        self.port = port
        self.flushedLSN = flushedLSN
        self.timeline = timeline
    }
}

/// One row of `pg_stat_replication`.
package struct StreamingReplica: Sendable, Codable, Hashable {
    package var applicationName: String
    package var clientAddress: String?
    package var state: String
    package var syncState: String
    package var sentLSN: LSN?
    package var writeLSN: LSN?
    package var flushLSN: LSN?
    package var replayLSN: LSN?
    package var replayLagSeconds: Double?
    /// Of streams that the access rules for members admit; nil for others, and when the reader does not say.
    package var isEncrypted: Bool?
    /// SW1; nil when the reader does not say.
    package var sender: WALSenderFacts?
    package init(applicationName: String, state: String, syncState: String) {
        self.applicationName = applicationName
        self.state = state
        self.syncState = syncState
    }
}

/// One row of `pg_replication_slots`.
package struct SlotFacts: Sendable, Codable, Hashable {
    package var name: String
    package var isPhysical: Bool
    package var isActive: Bool
    package var retainedBytes: UInt64?
    package var walStatus: String?
    package var restartLSN: LSN?
    /// Of a logical slot; nil also when the reader does not say.
    package var database: String?
    package var plugin: String?
    /// Gone with the session that made it; nil when the reader does not say.
    package var isTemporary: Bool?
    /// PostgreSQL itself carries it to the replicas; nil before version 17.
    package var isFailover: Bool?
    /// Of a logical slot: what its consumer has confirmed, and from where the one that streams now asked to start.
    package var confirmedLSN: LSN?
    package var requestedLSN: LSN?
    package init(name: String, isPhysical: Bool, isActive: Bool) {
        self.name = name
        self.isPhysical = isPhysical
        self.isActive = isActive
    }
}
