import Backups
import CLinux
import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import HTTPAPI
import Host
import LocalNode
import Operations
import PatroniMigration
import PostgresControl

/// Looks at this machine and its configuration file; nothing is changed, and no daemon is needed.
package struct MachineInspection {
    package let path: String
    /// What the daemon runs with; nil for a client, which takes it from the file.
    var running: NodeConfiguration?

    package init(path: String, running: NodeConfiguration? = nil) { (self.path, self.running) = (path, running) }

    var isDaemon: Bool { running != nil }

    package func diagnosis() async -> NodeDiagnosis {
        var result = NodeDiagnosis()
        result.isDaemon = isDaemon
        result.version = BuildInformation.version
        let (configuration, facts) = readConfiguration()
        result.configuration = facts
        result.machine.user = UserAccount.current?.name ?? "\(geteuid())"
        result.machine.isRoot = geteuid() == 0
        result.machine.clockSynchronised = MachineInspection.flag(pgb_clock_synchronised())
        result.machine.fileLimit = MachineInspection.fileLimit()
        result.machine.capabilities = MachineInspection.capabilities()
        result.machine.permittedByLimits = MachineInspection.permittedByLimits()
        result.machine.runbooks = RunbookFiles.facts(in: RunbookFiles.installed)
        result.machine.daemonIsInstalled = isDaemon ? HostProcess.current.runsReplacedProgram.map { !$0 } : nil
        guard let configuration else { return result }
        result.node = configuration.node.name
        result.kind = configuration.kind
        inspectDirectories(configuration, &result)
        result.machine.unusableHooks = configuration.hooks.programs.filter { !Files.isExecutable($0.arguments[0]) }.map {
            "hooks.\($0.key): \(FreeText.shown(command: $0.arguments[0]))"
        }
        result.machine.otherManagers = OtherManagerCheck(configuration: configuration).refusal.map { [$0.message] } ?? []
        result.machine.crashes = CrashReports(configuration.node.stateDirectory).known
        result.ports = PortInspection(configuration: configuration, isDaemon: isDaemon).ports()
        result.certificates = certificates(configuration)
        result.apiAuthority = ServerTrust.fingerprint(ofLastIn: configuration.apiTLS.certificate)
        result.systemd = SystemdInspection(dataDirectory: configuration.postgresql?.dataDirectory).facts()
        result.backup = backup(configuration)
        result.rollbackCopy = await rollbackCopy()
        result.vip = vip(configuration)
        if let settings = configuration.postgresql { result.postgres = await postgres(settings, programs: configuration.programDirectory) }
        if !isDaemon { result.postgres?.adoptionChanges = configuration.adoptionChanges }
        if !isDaemon, configuration.raft.bootstrap { result.postgres?.adoptionRefusal = configuration.adoptionRefusal }
        return result
    }

    // MARK: Configuration

    private func readConfiguration() -> (NodeConfiguration?, ConfigurationFacts) {
        var facts = ConfigurationFacts()
        facts.path = path
        facts.mode = FileStatus(of: path).map { Int($0.permissions) }
        facts.isReadable = Files.isReadable(path)
        var configuration = running
        if facts.isReadable {
            do throws(ConfigurationErrors) {
                let loaded = try load()
                facts.warnings = loaded.warnings.map { "\($0)" }
                if let running {
                    let changes = ConfigurationChanges(from: running, to: loaded.configuration)
                    facts.notApplied = (changes.reloadable + changes.needsRestart).map(\.key)
                }
                configuration = running ?? loaded.configuration
            } catch {
                facts.errors = error.diagnostics.map { "\($0)" }
            }
        }
        guard let configuration else { return (nil, facts) }
        facts.values = configuration.settings.map { ConfigurationValue(key: $0.key, value: $0.value) }
        facts.freeTextDigests = configuration.freeTextDigests
        facts.clusterWide = SharedConfiguration(configuration).values
        facts.hasToken = configuration.api.authToken != nil || configuration.api.authTokenFile != nil
        facts.tokenFile = configuration.api.authTokenFile
        facts.tokenFileMode = configuration.api.authTokenFile.flatMap { FileStatus(of: $0) }.map { Int($0.permissions) }
        facts.hasRaftState = Files.isReachable(configuration.raft.dataDirectory + "/raft.db")
        return (configuration, facts)
    }

    /// Without the token when this user may not read its file: that is not an error of the configuration.
    private func load() throws(ConfigurationErrors) -> LoadedConfiguration {
        do throws(ConfigurationErrors) { return try ConfigurationFile.load(path: path) } catch {
            guard error.diagnostics.allSatisfy({ $0.message.hasPrefix("could not read the token file") }), geteuid() != 0 else {
                throw error
            }
            return try ConfigurationFile.load(path: path, tokenFiles: .skip)
        }
    }

    // MARK: Files

    private func inspectDirectories(_ configuration: NodeConfiguration, _ result: inout NodeDiagnosis) {
        var places = [("raft", configuration.raft.dataDirectory), ("state", configuration.node.stateDirectory)]
        if let data = configuration.postgresql?.dataDirectory { places.append(("data", data)) }
        result.machine.directories = places.map { MachineInspection.directory($0.0, $0.1) }
        result.machine.serviceUser = result.directory("data")?.owner ?? (isDaemon ? result.machine.user : result.directory("raft")?.owner)
    }

    private static func directory(_ purpose: String, _ path: String) -> MachineFacts.Directory {
        var facts = MachineFacts.Directory(purpose: purpose, path: path)
        if let status = FileStatus(of: path) {
            facts.exists = true
            facts.owner = UserAccount(id: status.owner.user)?.name ?? "\(status.owner.user)"
            facts.isOwn = status.owner.user == geteuid()
            facts.mode = Int(status.permissions)
        }
        // A directory that does not exist yet will be on its parent's disk.
        var place = path
        while !Files.isReachable(place), place != "/" { place = Paths.parent(of: place) }
        if let disk = DiskSpace(at: place) {
            (facts.freeBytes, facts.totalBytes) = (disk.freeBytes, disk.totalBytes)
        }
        return facts
    }

    private func backup(_ configuration: NodeConfiguration) -> BackupFacts {
        var facts = BackupFacts()
        facts.directory = configuration.backup.directory
        facts.exists = Files.isReachable(facts.directory)
        facts.isWritable = Files.mayCreate(in: facts.directory)
        facts.maxAgeSeconds = configuration.backup.maxAge.inSeconds
        facts.drillMaxAgeSeconds = configuration.backup.drillMaxAge.inSeconds
        facts.dataMaxAgeSeconds = configuration.backup.dataMaxAge.inSeconds
        facts.kitProblem = RecoveryKit.problem(
            cluster: configuration.cluster.name, copyTo: configuration.backup.copyTo, configurationPath: path)
        facts.minRedundancy = configuration.backup.retention.minimumRedundancy
        return facts
    }

    private func rollbackCopy() async -> RollbackFacts {
        var facts = RollbackFacts()
        let beside = HostProcess.ownProgram + ".backup"
        facts.path = [beside, "/usr/local/bin/pgbastion.backup"].first { Files.isReachable($0) } ?? beside
        facts.exists = Files.isReachable(facts.path)
        guard facts.exists, let text = await OutsideProgram.output(facts.path, ["--version"]) else { return facts }
        // `pgbastion 1.2.0 (commit ...`
        facts.version = text.split(separator: " ").dropFirst().first.map(String.init)
        return facts
    }

    private func certificates(_ configuration: NodeConfiguration) -> [CertificateFacts] {
        let files = [
            ("api.tls_cert", configuration.api.tls?.certificateFile), ("raft.tls_cert", configuration.raft.tls?.certificateFile),
            ("raft.tls_ca", configuration.raft.tls?.authorityFile),
        ]
        return files.compactMap { key, path in
            guard let path else { return nil }
            var facts = CertificateFacts(key: key, path: path)
            facts.secondsLeft = CertificateDates.notAfter(path).map { Int64($0) - wallClockMilliseconds() / 1000 }
            return facts
        }
    }

    private func vip(_ configuration: NodeConfiguration) -> VIPFacts {
        var facts = VIPFacts()
        guard let vip = configuration.vip else { return facts }
        facts.interface = vip.interface
        facts.interfaceExists = if_nametoindex(vip.interface) != 0
        return facts
    }

    /// How the configuration file says the server is reached; nil when it cannot be read or names none.
    static func postgresSettings(_ path: String) -> NodeConfiguration.PostgreSQL? {
        do throws(ConfigurationErrors) { return try ConfigurationFile.load(path: path, tokenFiles: .skip).configuration.postgresql } catch {
            return nil
        }
    }

    /// libpq's parameters of `postgresql.connect_dsn`; the superuser when it names nobody.
    package static func connection(_ settings: NodeConfiguration.PostgreSQL) -> [(key: String, value: String)] {
        var connection = settings.connection
        if connection.user == nil { connection.user = settings.superuser }
        return connection.parameters(defaultPort: settings.port)
    }

    // MARK: PostgreSQL's files

    private static let programs = ["postgres", "pg_ctl", "initdb", "pg_controldata", "pg_rewind", "pg_basebackup", "pg_waldump"]

    private func postgres(_ settings: NodeConfiguration.PostgreSQL, programs: String?) async -> PostgresDiagnosis {
        var facts = PostgresDiagnosis()
        facts.binDirectory = programs
        if let directory = programs {
            facts.missingPrograms = MachineInspection.programs.filter { !Files.isExecutable("\(directory)/\($0)") }
            facts.programVersion = await OutsideProgram.postgresVersion(directory)
        }
        facts.dataDirectory = settings.dataDirectory
        guard let directory = settings.dataDirectory else { return facts }
        facts.dataVersion = Files.text(of: directory + "/PG_VERSION").flatMap { Int($0.prefix { $0.isNumber }) }
        let mayLook = Files.mayList(directory)
        facts.dataIsEmpty = !Files.isReachable(directory) || (mayLook && Files.names(in: directory).isEmpty)
        facts.postmasterPID = PostmasterPIDFile(dataDirectory: directory)?.runningServer
        facts.serverIsInstalled = facts.postmasterPID.flatMap { HostProcess(pid: $0).runsReplacedProgram }.map { !$0 }
        return facts
    }

    // MARK: The machine

    private static func flag(_ value: Int32) -> Bool? { value < 0 ? nil : value == 1 }

    private static func fileLimit() -> UInt64 { limit(RLIMIT_NOFILE) }

    private static func limit(_ resource: __rlimit_resource) -> UInt64 {
        var limit = rlimit()
        return getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0 ? UInt64(limit.rlim_max) : 0
    }

    /// Source: mlock(2), sched(7). The guard locks what it will ever have, and wants priority 10.
    private static func permittedByLimits() -> [String] {
        (limit(__RLIMIT_MEMLOCK) == UInt64.max ? ["ipc_lock"] : []) + (limit(__RLIMIT_RTPRIO) >= 10 ? ["sys_nice"] : [])
    }

    private static func capabilities() -> [String] {
        let mask = pgb_capabilities()
        let names = [
            (PGB_CAP_NET_ADMIN, "net_admin"), (PGB_CAP_NET_RAW, "net_raw"), (PGB_CAP_IPC_LOCK, "ipc_lock"), (PGB_CAP_SYS_NICE, "sys_nice"),
        ]
        return names.filter { mask & (1 << UInt64($0.0)) != 0 }.map(\.1)
    }
}

extension NodeDiagnosis {
    fileprivate func directory(_ purpose: String) -> MachineFacts.Directory? {
        machine.directories.first { $0.purpose == purpose && $0.exists }
    }
}
