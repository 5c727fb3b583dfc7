/// AG27: a major upgrade of PostgreSQL, as the cluster state records it. It stays there until the next one begins, so that a node
/// that was away still learns what to do with its files.
package struct PostgresUpgrade: Sendable, Codable, Hashable {
    /// How `pg_upgrade` transfers the files of user relations.
    package enum Mode: String, Sendable, Codable, Hashable, CaseIterable { case link, clone }

    package enum Phase: String, Sendable, Codable, Hashable, CaseIterable {
        /// The servers run a checkpoint, and the primary runs `initdb`.
        case prepare
        /// The proxies hold new sessions and let open transactions end. Then the primary shuts down.
        case hold
        /// Every replica replays the primary's shutdown checkpoint.
        case stop
        /// `pg_upgrade` runs on the primary, whose new server then starts as a standby.
        case convert
        /// The replicas fetch the new catalog and link their own files to it.
        case replicas
        /// The cluster has the new system identifier. From here on, a rollback needs the retained replica.
        case promote
        case analyze
        /// The new version serves, and the operator has not finalized yet.
        case upgraded
        case finalized
        /// A rollback waits for a primary of the old version.
        case undo
        case rolledBack = "rolled_back"
    }

    package struct Entry: Sendable, Codable, Hashable {
        package var phase: Phase
        package var detail: String
        /// Milliseconds of the proposer's wall clock; display only (D9).
        package var at: Int64

        package init(phase: Phase, detail: String, at: Int64) {
            self.phase = phase
            self.detail = detail
            self.at = at
        }
    }

    package var id: String
    /// Major versions. The old one is unknown if `pg_upgrade` was run by hand and no node has the old data.
    package var from: Int?
    package var to: Int
    /// nil: `pg_upgrade` was run by hand.
    package var mode: Mode?
    package var primary: NodeName
    /// The last fencing token of the old version.
    package var token: FencingToken
    /// The replicas that are upgraded in place.
    package var replicas: [NodeName] = []
    /// The replica that keeps the old version until the upgrade is finalized.
    package var retained: NodeName?
    /// The upgrade is rolled back if it has not reached `promote` this long after clients were held.
    package var maxPauseMilliseconds: Int64 = PostgresUpgradeRequest.defaultMaxPause.inMilliseconds
    /// Logical slots whose loss the operator has accepted: they are left behind if they have changes pending at the stop.
    package var expendableSlots: [String]?
    package var oldSystemIdentifier: UInt64
    /// Set on entering `promote`.
    package var newSystemIdentifier: UInt64?
    /// The old primary's shutdown checkpoint, at which every replica must have stopped.
    package var checkpoint: LSN?
    package var phase: Phase = .prepare
    /// The phases so far, oldest first. None is entered twice.
    package var history: [Entry] = []
    package var requestID: RequestID?

    package init(id: String, from: Int?, to: Int, mode: Mode?, primary: NodeName, token: FencingToken, oldSystemIdentifier: UInt64) {
        self.id = id
        self.from = from
        self.to = to
        self.mode = mode
        self.primary = primary
        self.token = token
        self.oldSystemIdentifier = oldSystemIdentifier
    }

    /// AG28: the operator has accepted the loss of unlogged data.
    ///
    /// A member of feature level 5 would drop another field from its snapshots, so this is kept under a name that no slot can have.
    package var discardsUnloggedData: Bool { expendableSlots?.contains(Self.unloggedData) == true }
    package mutating func discardUnloggedData() { expendableSlots = (expendableSlots ?? []) + [Self.unloggedData] }
    package var expendableSlotNames: [String] { (expendableSlots ?? []).filter { $0 != Self.unloggedData } }
    private static let unloggedData: String = "unlogged data"

    package var participants: [NodeName] { [primary] + replicas + [retained].compactMap { $0 } }
    package var isRollingBack: Bool { phase == .undo || phase == .rolledBack }
    package var isClosed: Bool { phase == .finalized || phase == .rolledBack }
    package var isRunning: Bool { !isClosed && phase != .upgraded }
    /// The new version may have accepted writes.
    package var wasPromoted: Bool { newSystemIdentifier != nil }
    /// The servers are stopped on purpose, so nothing is restarted or promoted.
    package var suspendsFailover: Bool { phase == .stop || phase == .convert || phase == .replicas }
    /// The major version that the cluster ends with.
    package var targetVersion: Int? { isRollingBack ? from : to }

    /// Data of the version that the cluster has left.
    package func isObsolete(data: DataVersion) -> Bool {
        guard let newSystemIdentifier else { return false }
        return data.systemIdentifier == (isRollingBack ? newSystemIdentifier : oldSystemIdentifier)
    }

    /// Whether `node` is stopped as the way back.
    package func retains(node: NodeName) -> Bool {
        node == retained && [.convert, .replicas, .promote, .analyze, .upgraded].contains(phase)
    }
}

/// What an operator asks of a major upgrade.
package enum PostgresUpgradeRequest: Sendable, Codable, Hashable {
    /// `retained` nil: the cluster chooses a replica, unless `retainsNone`.
    case start(to: Int, mode: PostgresUpgrade.Mode, retained: NodeName?, retainsNone: Bool, maxPauseMilliseconds: Int64)
    case rollBack(discardsWrites: Bool)
    case finalize

    /// Among a node's problems by check: remarks that refuse nothing, one on each line.
    package static let notesKey: String = "upgrade.notes"
    package static let defaultMaxPause: Duration = .seconds(600)
}

/// One node's work for a major upgrade. Each step can be repeated after a crash.
package enum UpgradeStep: Sendable, Codable, Hashable {
    /// Find the new programs and run a checkpoint; the primary also runs `initdb`.
    case prepare
    /// On the stopped primary: run `pg_upgrade` and put its result in place. After a crash it fails instead of running again.
    case convert
    /// On a stopped replica: build the new data directory from the catalog of `source` and hard links to its own files.
    case link(source: PostgresEndpoint)
    /// Terminate a running `pg_upgrade`.
    case interrupt
    /// Put the old data directory back; the new one has never accepted a write.
    case restore
    /// Quarantine data of the version that the cluster has left, so that the node is cloned.
    case quarantine
    /// Delete the files of the version that this node does not use.
    case deleteUnused
    case analyze

    package var needsStoppedServer: Bool {
        switch self {
        case .convert, .link, .restore, .quarantine: true
        case .prepare, .interrupt, .deleteUnused, .analyze: false
        }
    }
}

/// How far one node's files are in a major upgrade, by its journal.
package struct UpgradeProgress: Sendable, Codable, Hashable {
    package enum Stage: String, Sendable, Codable, Hashable {
        /// The old data directory is in place.
        case prepared
        /// The old data directory is wholly or partly aside.
        case retiring
        /// The new data directory is complete, and on its way into place.
        case installing
        case installed
    }

    package var id: String
    package var stage: Stage

    package init(id: String, stage: Stage) {
        self.id = id
        self.stage = stage
    }
}

/// What a data directory says of itself without any of PostgreSQL's programs.
package struct DataVersion: Sendable, Codable, Hashable {
    package var major: Int
    package var systemIdentifier: UInt64

    package init(major: Int, systemIdentifier: UInt64) {
        self.major = major
        self.systemIdentifier = systemIdentifier
    }
}
