import ClusterModel
import ConfigFiles
import FailoverCore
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
    static func next(node: NodeName, claimed: NodeName?, others: [NodeRecord], ownPort: Int) -> [String] {
        // Safety: only members can be compared, so survivors join before a primary is accepted.
        var list = ["systemctl start pgbastion"]
        if !others.isEmpty {
            list.append("on the other survivors: systemctl stop pgbastion; pgbastion node reset; systemctl start pgbastion")
        }
        list += others.map { "pgbastion peer add \($0.name) \(address($0, ownPort))" }
        return list + ["pgbastion resume --accept-primary \(claimed == node || others.isEmpty ? node.rawValue : "NODE")"]
    }

    /// The same for a machine whose configuration or data came from a backup.
    static func nextAfterRebuild(_ site: RecoverySite, input: RestoreInput) -> [String] {
        let path = TypedPath.absolute(site.configurationPath)
        let option = path == NodeConfiguration.defaultPath ? "" : " -c \(path)"
        let list = [
            option.isEmpty ? "systemctl enable --now pgbastion" : "pgbastion serve\(option)",
            "pgbastion resume --accept-primary \(site.node)\(option)",
        ]
        guard let token = site.configuration.api.authTokenFile else { return list }
        let (host, port) = (site.configuration.node.address.text, site.configuration.raft.bindPort.number)
        let member = port == 8300 ? host : MemberProbe.Address(name: nil, host: host, port: port).description
        let options = input.archive == "-" ? [] : [("from-backup", input.archive), ("dir", input.dir), ("identity", input.identity)]
        let backup = options.compactMap { name, value in value.map { " --\(name) \(shellWord(Redactor().redact(text: $0)))" } }.joined()
        let secret = site.configuration.raft.secretFile.map { "scp \(host):\($0) \($0); chown postgres: \($0); " } ?? ""
        return list + [
            "on every other new machine: \(secret)ssh \(host) cat \(token) | pgbastion config init --join \(member) --token-file -\(backup)"
        ]
    }

    private static func shellWord(_ text: String) -> String {
        text.allSatisfy { $0.isLetter || $0.isNumber || "@:/._-".contains($0) } ? text : "'\(text.replacing("'", with: "'\\''"))'"
    }

    private static func address(_ record: NodeRecord, _ ownPort: Int) -> String {
        let host = record.host.contains(":") ? "[\(record.host)]" : record.host
        return record.raftPort == ownPort ? record.host : "\(host):\(record.raftPort)"
    }
}
