/// What one node, or a machine without a daemon, found out about itself for `doctor`, `upgrade-check` and `config diff`.
///
/// Facts only: what they mean is decided by the checks of the catalogue. A fact that could not be found out is nil, and
/// `reason` fields say why.
package struct NodeDiagnosis: Sendable, Codable, Hashable {
    /// nil when the configuration cannot be read.
    package var node: NodeName?
    /// A running daemon tells this; otherwise a client looked at its own machine.
    package var isDaemon = false
    package var version = ""
    package var kind: NodeKind = .data
    package var machine = MachineFacts()
    package var configuration = ConfigurationFacts()
    package var ports: [PortFacts] = []
    package var certificates: [CertificateFacts] = []
    /// SHA-256 of the authority that the API shows; nil when it has no certificate, and from a version that does not look.
    package var apiAuthority: String?
    package var systemd = SystemdFacts()
    package var backup = BackupFacts()
    package var rollbackCopy = RollbackFacts()
    package var vip = VIPFacts()
    /// nil on a witness.
    package var postgres: PostgresDiagnosis?
    /// Told by daemons only.
    package var raft: RaftDiagnosis?
    /// Told by the daemons of data nodes, from version 1.1.0 on.
    package var access: AccessDiagnosis?
    /// Every other member as this node reaches it; empty when it was not tried.
    package var peers: [PeerDial] = []
    package init() {}
}

/// What may be asked for: an answer costs a connection or a write to the disk, so nobody is asked for everything.
package enum DiagnosisTopic: String, Sendable, Codable, Hashable, CaseIterable { case machine, network, raft, postgres }

package struct MachineFacts: Sendable, Codable, Hashable {
    package struct Directory: Sendable, Codable, Hashable {
        /// `raft`, `data`, `state`
        package var purpose: String
        package var path: String
        package var exists = false
        package var owner: String?
        package var isOwn = false
        package var mode: Int?
        package var freeBytes: UInt64?
        package var totalBytes: UInt64?
        package init(purpose: String, path: String) {
            self.purpose = purpose
            self.path = path
        }
    }
    package var user = ""
    package var isRoot = false
    /// The user the daemon runs as, or would run as: the owner of the data directory.
    package var serviceUser: String?
    package var directories: [Directory] = []
    package var clockSynchronised: Bool?
    package var fileLimit: UInt64 = 0
    /// Effective ones among `net_admin`, `net_raw`, `sys_nice`, `ipc_lock`.
    package var capabilities: [String] = []
    /// What daemon and guard left behind when they last crashed; nil from a version that leaves nothing.
    package var crashes: [CrashFacts]?
    /// What the limits of the process permit without the capability; nil from a version that did not look.
    package var permittedByLimits: [String]?
    /// Nil from a version that did not look.
    package var runbooks: RunbookFacts?
    /// The running daemon's program is still the file of its name; nil where no daemon runs, and from a version that did not look.
    package var daemonIsInstalled: Bool?
    /// Programs of `hooks` that this user cannot run, each with its key; nil from a version that did not look.
    package var unusableHooks: [String]?
    /// Why another HA manager may control the data directory; nil from a version that did not look.
    package var otherManagers: [String]?
    package init() {}
}

/// The runbook files that are installed on a node.
package struct RunbookFacts: Sendable, Codable, Hashable {
    package var count = 0
    /// `FILE:LINE:COLUMN: ...`, the first of them.
    package var errors: [String] = []
    package init() {}
}

/// The last words of a process that ended by a signal of its own making.
package struct CrashFacts: Sendable, Codable, Hashable {
    /// `daemon` or `guard`
    package var who: String
    package var signal: String
    package var cause: String
    package var version: String
    /// Since 1970.
    package var seconds: Int64
    package var thread: String
    /// Places in program files, the innermost first: `pgbastion+0x1a2b3c`.
    package var stack: String
    package var path: String
    package init(
        who: String, signal: String, cause: String, version: String, seconds: Int64, thread: String, stack: String, path: String
    ) {
        self.who = who
        self.signal = signal
        self.cause = cause
        self.version = version
        self.seconds = seconds
        self.thread = thread
        self.stack = stack
        self.path = path
    }
}

package struct ConfigurationValue: Sendable, Codable, Hashable {
    package var key: String
    package var value: String
    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }
}

package struct ConfigurationFacts: Sendable, Codable, Hashable {
    package var path = ""
    package var isReadable = false
    package var mode: Int?
    package var errors: [String] = []
    package var warnings: [String] = []
    /// In effect now, secrets hidden.
    package var values: [ConfigurationValue] = []
    /// Those of `values` that should be the same on all nodes.
    package var clusterWide: [ConfigurationValue] = []
    /// Of the free text that `values` hide, by key; nil from 1.2.0. Never shown.
    package var freeTextDigests: [String: String]?
    /// Keys of the file whose value a running daemon does not have yet.
    package var notApplied: [String] = []
    package var hasToken = false
    package var tokenFile: String?
    package var tokenFileMode: Int?
    package var hasRaftState = false
    package init() {}

    package subscript(key: String) -> String? { values.first { $0.key == key }?.value }
}

package struct PortFacts: Sendable, Codable, Hashable {
    package enum State: String, Sendable, Codable, CaseIterable { case free, taken, listening, unknown }
    /// `raft.bind_port`
    package var key: String
    package var host: String
    package var port: Int
    package var state: State
    package var reason: String?
    package init(key: String, host: String, port: Int, state: State, reason: String? = nil) {
        self.key = key
        self.host = host
        self.port = port
        self.state = state
        self.reason = reason
    }
}

package struct CertificateFacts: Sendable, Codable, Hashable {
    /// `api.tls_cert`
    package var key: String
    package var path: String
    /// Seconds until it expires; negative when it has.
    package var secondsLeft: Int64?
    package var reason: String?
    package init(key: String, path: String) {
        self.key = key
        self.path = path
    }
}

package struct SystemdFacts: Sendable, Codable, Hashable {
    /// systemd runs this machine.
    package var isPresent = false
    package var unitFile: String?
    /// `Type`, `KillMode`, `WatchdogSec` and others of section `[Service]`, drop-ins applied.
    package var service: [String: String] = [:]
    /// The distribution's units that would start this data directory's server.
    package var distributionUnits: [String] = []
    package var hasNeedrestart = false
    /// needrestart was told to leave pgbastion and PostgreSQL alone.
    package var needrestartSpares = false
    package init() {}
}

package struct BackupFacts: Sendable, Codable, Hashable {
    package var directory = ""
    package var exists = false
    package var isWritable = false
    /// `backup.max_age`, `backup.drill_max_age`; nil from a member of an older release.
    package var maxAgeSeconds: Double?
    package var drillMaxAgeSeconds: Double?
    /// `backup.data_max_age`
    package var dataMaxAgeSeconds: Double?
    /// `backup.retention.min_redundancy`
    package var minRedundancy: Int?
    /// Why no recovery kit opens the backups.
    package var kitProblem: String?
    package init() {}
}

package struct RollbackFacts: Sendable, Codable, Hashable {
    package var path = ""
    package var exists = false
    /// What the copy says about itself when it is run.
    package var version: String?
    package init() {}
}

package struct VIPFacts: Sendable, Codable, Hashable {
    package var interface: String?
    package var interfaceExists: Bool?
    /// Other machines that answered for the address; nil when nobody was asked.
    package var duplicateHardwareAddress: String?
    package init() {}
}

package struct PostgresDiagnosis: Sendable, Codable, Hashable {
    /// What came of a connection with `postgresql.connect_dsn` as it stands.
    package enum Connection: Sendable, Codable, Hashable {
        case connected
        /// Nobody listens there, the name is unknown, or there is no answer.
        case unreachable(String)
        /// The server answered and refused; the SQLSTATE says why.
        case refused(state: String, message: String)
    }
    package var binDirectory: String?
    package var missingPrograms: [String] = []
    package var programVersion: Int?
    package var dataDirectory: String?
    package var dataVersion: Int?
    package var dataIsEmpty = false
    /// What the first start would change in a server that exists; nil if there is nothing to adopt.
    package var adoptionChanges: [String]?
    /// Why the first start would refuse that server.
    package var adoptionRefusal: BastionError?
    package var postmasterPID: Int32?
    /// The running server's program is still the file of its name; nil where that could not be seen.
    package var serverIsInstalled: Bool?
    package var guardedPID: Int32?
    package var connection: Connection?
    /// The target of the connection, without a password.
    package var target = ""
    package var facts: PostgresFacts?
    /// Settings as the server has them now, and `unarchived`.
    package var settings: [String: String] = [:]
    /// The name under which `settings` have the WAL file that the archiver could not archive last.
    package static let unarchived = "pgbastion.unarchived"
    /// nil if the server does not run or does not archive.
    package var timelines: ArchiveTimelines?
    /// Roles that should exist and do not; nil when nobody could be asked.
    package var missingRoles: [String]?
    /// What the service roles may not do although they must, in words; nil also from a member of an older release.
    package var missingRights: [String]?
    package init() {}
}

package struct RaftDiagnosis: Sendable, Codable, Hashable {
    package var clusterID: String?
    package var appliedIndex: UInt64 = 0
    /// Of the replicated state at `appliedIndex`.
    package var stateDigest: String?
    package var featureLevel: UInt32 = 1
    package var supportedFeatureLevel: UInt32 = 1
    /// Median of several small writes with fdatasync beside the log.
    package var diskLatencySeconds: Double?
    package init() {}
}

/// One node's Raft port as another node reaches it.
package struct PeerDial: Sendable, Codable, Hashable {
    package var name: NodeName?
    package var address: String
    /// nil: it answered the handshake.
    package var error: String?
    package var seconds: Double?
    /// The other clock minus this one.
    package var clockOffsetSeconds: Double?
    package var version: String?
    package init(name: NodeName?, address: String) {
        self.name = name
        self.address = address
    }
}
