import ClusterModel
import Host
import Synchronization

/// Everything the adapter must be told about its PostgreSQL. Paths are absolute.
package struct PostgresSettingsInput: Sendable {
    /// PostgreSQL's programs, for example `/usr/lib/postgresql/15/bin`.
    package var binDirectory: String { programs.directory(for: dataDirectory) }
    let programs: InstalledPrograms
    /// `postgresql.upgrade_bin_dir`.
    package var upgradeBinDirectory: String? {
        get { upgradePrograms.value }
        nonmutating set { upgradePrograms.value = newValue }
    }
    package var dataDirectory: String
    /// Our own directory of state; everything of this target lies in its folder `postgresql`.
    package var stateDirectory: String
    /// Where the server makes its unix socket, and where we connect.
    package var socketDirectory: String
    package var port: Int
    /// `listen_addresses`; empty: only the unix socket.
    package var listenAddresses: [String]
    package var superuser = "postgres"
    /// From `postgresql.connect_dsn`; `DatabaseChoice` has the fallbacks.
    package var database: String = DatabaseChoice.standard
    package var replicationUser = PostgresSettingsInput.usualReplicationUser
    package var rewindUser = PostgresSettingsInput.usualRewindUser
    package var clusterName = "pgbastion"
    /// Settings of the command line, for example `max_connections`; they override the defaults of `PostmasterCommand`.
    package var commandLineSettings: [String: String] = [:]
    /// What programs that make a copy are told of this node.
    package var nodeName = ""
    package var nodeAddress = ""
    /// How a replica's data directory is made, as the configuration lists it.
    package var copyMethods: [CopyMethod] {
        get { copying.value.methods }
        nonmutating set { copying.value.methods = newValue }
    }
    /// What a new cluster's data are made from; nil: `initdb`.
    package var restorePlan: RestorePlan? {
        get { copying.value.restore }
        nonmutating set { copying.value.restore = newValue }
    }
    /// `--max-rate` of `pg_basebackup`, for example `100M`; nil: unlimited.
    package var cloneMaxRate: String?
    /// Addresses or host names from which members connect; the own machine is always allowed.
    package var memberAddresses: [String] = []
    /// Whether the marked block of `pg_hba.conf` is ours to write.
    package var managesHBA = true
    /// `sslmode` of replication and rewind connections; `require` and above make the access rules `hostssl`. Another one than this
    /// was chosen by somebody and stays, whatever the cluster decides.
    package var sslMode = PostgresSettingsInput.usualMode
    /// What the server shows of itself where its own configuration says nothing about TLS; nil: nothing.
    package var certificate: ServerCertificate?
    /// The file of the cluster's CAs, by which the server recognizes the proxies.
    package var clusterAuthorities: String?
    /// `postgresql.upstream_sslmode`; nil: TLS and channel binding are required.
    package var upstreamSSLMode: String?
    /// What this node's configuration gives a new server.
    package var firstParameters: [String: String] = [:]
    /// Locale of a new cluster.
    package var locale = "C.UTF-8"
    /// They follow pgbastion's own options, and override them.
    package var initdbOptions: [String] = []
    package var postInit: PostInitHook?
    /// `proxy.primary_port` of this node.
    package var proxyPort: Int?
    /// Standard output and error of the server.
    package var logFile: String
    /// Deadline of `facts()`.
    package var healthTimeout: Duration {
        get { healthLimit.value }
        nonmutating set { healthLimit.value = newValue }
    }
    /// Explicit paths of an adopted layout (AG17); nil: in the data directory, else Debian's place.
    package var configFile: String?
    package var hbaFile: String?
    package var identFile: String?
    /// The name suffix of quarantined directories, for example `20260102T030405Z`.
    package var timestamp: @Sendable () -> String = { WallTime.now.compact }

    static let usualMode = "prefer"
    package static let usualReplicationUser: String = "replicator"
    package static let usualRewindUser: String = "pgbastion_rewind"

    /// Shared by all copies: a reload changes it.
    private let healthLimit = LiveValue(Duration.seconds(3))
    private let upgradePrograms: LiveValue<String?> = LiveValue(nil)
    private let copying = LiveValue((methods: [CopyMethod.baseBackup], restore: RestorePlan?.none))
    /// Shared by all copies as well.
    let starts: StartLog
    let parameters = KnownParameters()
    let configured: ConfiguredValues = ConfiguredValues()
    /// When the running server last read its configuration files.
    let filesReadAt: LiveValue<String?> = LiveValue(nil)
    /// AG22: why the replica has not taken its new replication settings.
    let keptStream: LiveValue<String?> = LiveValue(nil)
    /// SE13: by output plugin of the primary's slots, why this replica could not use it.
    let unusablePlugins: LiveValue<[String: String]> = LiveValue([:])
    let readBack: SettingsReadBack = SettingsReadBack()

    package init(
        binDirectory: String, dataDirectory: String, stateDirectory: String, socketDirectory: String, port: Int,
        listenAddresses: [String], logFile: String
    ) {
        programs = InstalledPrograms(configured: binDirectory, stateDirectory: stateDirectory)
        self.dataDirectory = dataDirectory
        self.stateDirectory = stateDirectory
        self.socketDirectory = socketDirectory
        self.port = port
        self.listenAddresses = listenAddresses
        self.logFile = logFile
        starts = StartLog()
    }
}

/// PEM files for the server.
package struct ServerCertificate: Sendable, Hashable, Codable {
    package var certificate: String
    package var key: String

    package init(certificate: String, key: String) {
        self.certificate = certificate
        self.key = key
    }
}

/// What may change while it is in use.
final class LiveValue<Value: Sendable>: Sendable {
    private let current: Mutex<Value>
    init(_ value: Value) { current = Mutex(value) }
    var value: Value {
        get { current.withLock { $0 } }
        set { current.withLock { $0 = newValue } }
    }
}

extension PostgresSettingsInput {
    /// Settings file, passfile, secrets and markers lie here.
    var ownDirectory: String { stateDirectory + "/postgresql" }
    var settingsFile: String { ownDirectory + "/pgbastion.conf" }
    var passfile: String { ownDirectory + "/passfile" }
    /// Passwords for our own jobs (clone, rewind): a pledge never empties it.
    var jobPassfile: String { ownDirectory + "/passfile-jobs" }
    var secretsFile: String { ownDirectory + "/secrets.json" }
    /// What the operator's own configuration said before we first wrote to it (AG17).
    var adoptedFile: String { ownDirectory + "/adopted.json" }
    /// Managed parameters that only the command line carries.
    var commandLineFile: String { ownDirectory + "/command-line.conf" }
    var markerFile: String { ownDirectory + "/job.json" }
    var dataIDFile: String { ownDirectory + "/data-id.json" }
    var damageFile: String { ownDirectory + "/checksum-failures.json" }
    var recoveredPointFile: String { ownDirectory + "/recovered-point.json" }
    /// The cluster was made from a backup, and nobody has decided about its archive yet.
    var restoredMark: String { ownDirectory + "/restored" }
    var savedConfiguration: String { ownDirectory + "/saved-configuration" }
    var standaloneFile: String { dataDirectory + "/" + StandaloneSettings.fileName }
    var walDirectory: String { dataDirectory + "/pg_wal" }
    var standbySignal: String { dataDirectory + "/standby.signal" }
    func program(_ name: String) -> String { binDirectory + "/" + name }
}
