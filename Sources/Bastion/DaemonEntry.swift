import CLinux
import ClusterModel
import ConfigFiles
import FoundationEssentials
import Glibc
import Guard
import Host
import LocalNode
import NodeCore
import NodeDaemon
import RaftIO
import Telemetry

/// `pgbastion serve`.
package enum DaemonEntry {
    /// What this process may do with network addresses is not for the programs it starts. Before it has a second thread.
    package static func keepCapabilitiesPrivate() { VirtualAddressLink.keepCapabilitiesPrivate() }

    /// Reads the configuration, runs the daemon, and returns its exit status.
    package static func serve(configurationPath path: String) async throws(BastionError) -> Int32 {
        let loaded: LoadedConfiguration
        do throws(ConfigurationErrors) { loaded = try ConfigurationFile.load(path: path) } catch {
            throw error.bastionError
        }
        let configuration = loaded.configuration
        guard getuid() != 0 || configuration.kind == .witness else {
            throw BastionError(
                .invalidConfiguration, "the daemon cannot run as root",
                detail: "PostgreSQL refuses to run as root, and the daemon starts it as its own user",
                hint: "start it as the owner of the data directory, for instance with the shipped systemd unit")
        }
        try RequiredLibraries.load(isWitness: configuration.kind == .witness)
        if configuration.nodeSettings.checksInvariants { try InvariantLog.current?.recordStart(process: "daemon") }
        raiseFileLimit()
        pgb_keep_little_memory()
        let environment = ProcessInfo.processInfo.environment
        let logs = LogControl(
            node: configuration.node.name, level: LogLine.Level(rawValue: configuration.log.level.rawValue) ?? .info,
            format: LogLine.Format(rawValue: configuration.log.format.rawValue) ?? .text,
            output: LogControl.output(journalStream: environment["JOURNAL_STREAM"]), ring: LogRing(node: configuration.node.name))
        let crashes = CrashReports(configuration.node.stateDirectory)
        crashes.tell(logs)
        crashes.begin("daemon")
        for warning in loaded.warnings { logs.write(.warn, "\(warning)", ["event": "config.warning"]) }
        if let postgres = configuration.postgresql {
            logs.write(.info, "PostgreSQL uses port \(postgres.port) (\(postgres.portOrigin.rawValue))", ["event": "config.port"])
        }
        if let complaint = RunningServer.complaint(configuration) {
            logs.write(.warn, "\(complaint): not adopted", ["event": "postgres.other_port", "hint": "correct postgresql.port"])
        }
        // K04: another daemon of this node holds the ports as well; it is what has to be named.
        try RaftLogStore.requireUnused(directory: configuration.raft.dataDirectory)
        try DirectorySwap.refuseUnfinished(configuration.raft.dataDirectory)
        try ProxyPortCheck(configuration: configuration).check()
        let site = RecoverySite(configuration: configuration, configurationPath: path)
        let signals = DaemonSignals()
        // ST12: a daemon that learns that it was reverted starts over, as a new member.
        while true {
            let startup = try StartupLock(runDirectory: configuration.node.runDirectory)
            let start = try await NodeStart(site: site, logs: logs)
            let daemon = try Daemon(
                configuration: configuration, path: path, program: HostProcess.ownProgram, start: start, signals: signals, logs: logs)
            if let status = try await daemon.run(releasing: startup) { return status }
        }
    }

    /// PX7: 10,000 sessions need two descriptors each.
    private static func raiseFileLimit() {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
        limit.rlim_cur = min(limit.rlim_max, 65_536)
        setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    }
}
