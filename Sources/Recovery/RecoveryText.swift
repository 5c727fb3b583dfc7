import Backups
import ClusterModel
import ConfigFiles
import FailoverCore
import Host
import LocalNode
import Operations

/// Words that the commands of this folder have in common.
enum RecoveryText {
    /// `8 h`, `3 d`, `12 min`
    static func age(_ duration: Duration) -> String {
        let seconds = max(0, duration.components.seconds)
        if seconds < 120 { return "\(seconds) s" }
        if seconds < 7200 { return "\(seconds / 60) min" }
        if seconds < 172_800 { return "\(seconds / 3600) h" }
        return "\(seconds / 86_400) d"
    }

    /// What is to be done after the directory is in its place, as commands.
    static func next(_ site: RecoverySite, others: [NodeRecord]) -> [String] {
        let option = configurationOption(site)
        // Safety: only members can be compared, so survivors join before a primary is accepted.
        let accept = "pgbastion resume --accept-primary \(site.node)\(others.isEmpty ? "" : " --prefer-newest")\(option)"
        return [option.isEmpty ? "systemctl start pgbastion" : "pgbastion serve\(option)"]
            + rejoin(others, site: site, setsDataAside: false) + [accept]
    }

    /// A member that is lost for good needs neither command.
    private static func rejoin(_ others: [NodeRecord], site: RecoverySite, setsDataAside: Bool) -> [String] {
        guard !others.isEmpty else { return [] }
        let (port, aside) = (site.configuration.raft.bindPort.number, setsDataAside ? "pgbastion postgres set-aside; " : "")
        return ["on the other survivors: systemctl stop pgbastion; \(aside)pgbastion node reset; systemctl start pgbastion"]
            + others.map {
                "if \($0.name) survived: pgbastion node rejoin \($0.name) \(ShellWord.quotedIfNeeded(address($0, port)))\(configurationOption(site))"
            }
    }

    private static func configurationOption(_ site: RecoverySite) -> String {
        let path = Paths.absolute(site.configurationPath)
        return path == NodeConfiguration.defaultPath ? "" : " -c \(ShellWord.quotedIfNeeded(path))"
    }

    /// The same for a machine whose configuration or data came from a backup.
    ///
    /// - Parameter others: They follow only a recovery to a chosen point. Otherwise a survivor may have newer commits than the archive.
    static func nextAfterRebuild(_ site: RecoverySite, input: RestoreInput, others: [NodeRecord]) -> [String] {
        let option = configurationOption(site)
        let list =
            [
                option.isEmpty ? "systemctl enable --now pgbastion" : "pgbastion serve\(option)",
                "pgbastion resume --accept-primary \(site.node)\(option)",
            ] + rejoin(input.selectsPoint ? others : [], site: site, setsDataAside: true)
        guard let token = site.configuration.api.authTokenFile else { return list }
        let (host, port) = (site.configuration.node.address.text, site.configuration.raft.bindPort.number)
        let member = port == 8300 ? host : MemberProbe.Address(name: nil, host: host, port: port).description
        var options: [(String, String?)] =
            input.archive == "-" ? [] : [("from-backup", input.archive), ("dir", input.dir), ("identity", input.identity)]
        options.append(("kit", input.kit == "-" ? "FILE" : input.kit))
        if input.passesOver(ArchiveLookup.keyCheck) { options.append(("override", ArchiveLookup.keyCheck)) }
        let backup = options.compactMap { name, value in value.map { " --\(name) \(ShellWord.quotedIfNeeded(Redactor().redact(text: $0)))" }
        }.joined()
        let secret = site.configuration.raft.secretFile.map { "scp \(host):\($0) \($0); chown postgres: \($0); " } ?? ""
        return list + [
            "on every other new machine: \(secret)ssh \(host) cat \(token) | pgbastion config init --join \(member) --token-file -\(backup)"
        ]
    }

    private static func address(_ record: NodeRecord, _ ownPort: Int) -> String {
        let host = record.host.contains(":") ? "[\(record.host)]" : record.host
        return record.raftPort == ownPort ? record.host : "\(host):\(record.raftPort)"
    }
}
