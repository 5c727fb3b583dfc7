/// What the core asks the PostgreSQL adapter of its own node to do. Each is idempotent: it may be repeated after a crash
/// at any point. Starting, stopping, promoting and killing the server are orders to the guard, not actions.
package enum PostgresAction: Sendable, Codable, Hashable {
    /// initdb with checksums into a temporary directory, fsync, rename (AG4).
    case initialize
    /// Finish archive recovery of a restored data directory; an empty one is first filled by `postgresql.bootstrap.method`.
    case recover(RecoveryRequest)
    /// Write `standby.signal` and the settings file, durably (AG14). The server is not running.
    case prepareStandby(ManagedSettings)
    /// The server ended under a lease this node still holds: remove `standby.signal`, write the settings file.
    case prepareInPlaceStart(ManagedSettings)
    /// Write the settings file and reload; succeeds when a new session shows the settings.
    case applySettings(ManagedSettings)
    /// Make the service roles (replication, rewind) with these passwords if they are missing. Primary only.
    case ensureRoles
    /// Member slots: create those missing, and drop those of `drop` (AG20).
    case ensureSlots(keep: [String], drop: [String])
    /// AG26, on a running replica: bring its logical slots to where those of `primary` are. The outcome says how each one stands.
    /// `coveredBy`: the slot on the primary through which this replica's WAL comes. `via`: its upstream, if it cascades.
    case carrySlots(from: PostgresEndpoint, coveredBy: String, via: PostgresEndpoint? = nil)
    /// AG26, on a stopped replica: copy these logical slots from `primary`; the next start finds them.
    case copySlots(from: PostgresEndpoint, [String])
    /// Before a promotion: remove copies of logical slots that are not ready, and end what still works on the others. After one: remove
    /// a slot whose consumer has read beyond the fork.
    /// A copy that reaches its slot's final position stays: the former primary retained all that is needed from there on.
    case dropCopies([String], finalPositions: [String: LSN] = [:])
    /// After a switchover: what the consumers had confirmed to the old primary when it ended. Primary only.
    case advanceSlots([String: LSN])
    /// After a failover: advance WAL by at least `walGapStepBytes`. Primary only.
    case leaveGap
    /// Make the slots of the configuration that are missing. Primary only.
    case keepSlots([PermanentSlot])
    /// Advance inactive physical slots to these positions, never back; missing ones are created.
    case moveSlots([String: LSN])
    /// SE3: forget the upstream, reload, wait until no receiver runs; the outcome is the position reached.
    case stopReceiver(ManagedSettings)
    /// SE9: with the placeholder set, prove that commits wait.
    case proveSynchronousWait(ManagedSettings)
    /// End the sessions that replay waits for. `resumes`: the server is being promoted, so a paused replay goes on as well.
    case freeReplay(resumes: Bool)
    /// Wait until the server has left recovery, for a second at most.
    case awaitPromotion
    /// A checkpoint now.
    case checkpoint
    /// AG9: reserve timeline numbers, so that the promotion takes exactly `timeline`.
    case reserveTimeline(TimelineID)
    /// Ask a server of another cluster how far its WAL reaches. A slot that is named is created there if it is missing.
    case identifyUpstream(PostgresEndpoint, creatingSlot: String?)
    /// A stopped server: control file, end of its WAL (by `pg_waldump`), timeline history (AG18).
    case inspectStopped
    /// pg_basebackup into a new directory, old one to quarantine, rename (AG16). Draws a new data id. `slot` nil: none.
    case clone(source: PostgresEndpoint, slot: String?, keepOldSeconds: UInt64? = nil)
    /// pg_rewind against `source` (AG19). Draws a new data id when it writes; removes the marker only by `finishRejoin`.
    /// `keepsWAL`: all diverged WAL is saved first, until an operator deletes it (AG29).
    case rewind(source: PostgresEndpoint, keepsWAL: Bool = false)
    /// The rejoined server streams: remove the marker of clone or rewind (D48).
    case finishRejoin
    /// Move the data directory aside (D49).
    case quarantine(reason: String)
    /// AG27: this node's next step of a major upgrade.
    case upgrade(UpgradeStep, PostgresUpgrade)
}

/// Where another node's PostgreSQL is reached by replication and rewind connections.
package struct PostgresEndpoint: Sendable, Codable, Hashable {
    package var node: NodeName
    package var host: String
    package var port: Int
    /// The primary of another cluster (`standby_cluster`).
    package var isOutside: Bool
    /// AG24: connections insist on TLS, and on a server that knows the role's password as well; nil: they use TLS where it is offered.
    package var demandsTLS: Bool?
    package init(node: NodeName, host: String, port: Int, isOutside: Bool = false) {
        self.node = node
        self.host = host
        self.port = port
        self.isOutside = isOutside
    }
}

/// The contents of the settings file that pgbastion owns, before the adapter adds what never changes.
package struct ManagedSettings: Sendable, Codable, Hashable {
    /// The server to stream from; nil: no upstream (primary, or pledged).
    package var upstream: PostgresEndpoint?
    /// The slot on the upstream.
    package var slot: String?
    /// AG22: unique in the cluster.
    package var applicationName: String
    /// `synchronous_standby_names`; replicas always carry the placeholder when a synchronous mode is on (SE8).
    package var synchronousStandbyNames: String
    /// Managed PostgreSQL parameters of the cluster.
    package var parameters: [String: String]
    /// AG24: the access rules admit the service roles by TLS only.
    package var enforcesTLS: Bool?
    /// WAL that the upstream may not have any more comes by `restore_command`. Only then: a promotion would ask the archive first, and
    /// wait for it.
    package var usesArchive: Bool?
    /// AG26: logical slots are carried to the replicas. nil: nobody knows yet, and what the file says stays.
    package var carriesSlots: Bool?
    /// AG26: slots of the replicas that consumers of changes must not overtake; for PostgreSQL 17 and later.
    /// Empty on a cascading replica, which turns slot synchronization off.
    package var awaitedSlots: [String]?
    package init(
        upstream: PostgresEndpoint?, slot: String?, applicationName: String, synchronousStandbyNames: String,
        parameters: [String: String] = [:]
    ) {
        self.upstream = upstream
        self.slot = slot
        self.applicationName = applicationName
        self.synchronousStandbyNames = synchronousStandbyNames
        self.parameters = parameters
    }
}

/// How a `PostgresAction` ended.
package enum PostgresOutcome: Sendable, Codable, Hashable {
    case done
    /// `stopReceiver`: where reception ended. The received position is durable.
    case stoppedReceiving(ReceivedPosition)
    case inspected(StoppedServer)
    case recovered(RecoveredPoint)
    case identified(UpstreamIdentity)
    /// `carrySlots`: how each logical slot of the primary stands here.
    case carried([SlotCopy])
    case failed(BastionError)
}

/// SE3: what a replica has after its receiver stopped.
package struct ReceivedPosition: Sendable, Codable, Hashable {
    package var timeline: TimelineID
    /// max(received and flushed, replayed).
    package var lsn: LSN
    package var replayed: LSN
    package var history: [TimelineSwitch]
    package init(timeline: TimelineID, lsn: LSN, replayed: LSN, history: [TimelineSwitch]) {
        self.timeline = timeline
        self.lsn = lsn
        self.replayed = replayed
        self.history = history
    }
}

/// What the files of a stopped server say (D62).
package struct StoppedServer: Sendable, Codable, Hashable {
    package var control: ControlFile
    /// The timeline of the last WAL record and the end of that record. After a clean stop: the end of the shutdown
    /// checkpoint record.
    package var end: WALPosition
    package var isCleanShutdown: Bool
    /// It last ran as a standby.
    package var wasStandby: Bool
    /// A base backup that has never been started; nil counts as false.
    package var hasBackupLabel: Bool?
    /// What the consumers of its logical slots had confirmed; nil when the reader does not say.
    package var slots: [String: LSN]?
    /// AG28: files of unlogged relations whose data a start in place would keep; nil: there are none, or it needs recovery.
    package var unloggedFiles: [String]?
    /// Of a standby: `recovery_min_apply_delay` in its configuration; nil when it is 0.
    package var applyDelay: String?
    package var history: [TimelineSwitch]
    package init(
        control: ControlFile, end: WALPosition, isCleanShutdown: Bool, wasStandby: Bool, history: [TimelineSwitch]
    ) {
        self.control = control
        self.end = end
        self.isCleanShutdown = isCleanShutdown
        self.wasStandby = wasStandby
        self.history = history
    }
}
