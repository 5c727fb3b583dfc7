import AccessRules
import ClusterModel
import Host

/// `ssl_ca_file` for the lines of `ProxyTrust.certified`: a last line of the settings file.
///
/// It is there only while such lines are, because PostgreSQL then asks every client for a certificate and rejects one of another CA.
struct ProxyAuthority: Sendable {
    private static let name: String = "ssl_ca_file"

    let input: PostgresSettingsInput
    let layout: ConfigurationLayout

    private var autoFile: String { input.dataDirectory + "/postgresql.auto.conf" }

    /// Whether the server offers TLS, and the operator has named no CA.
    var canVerify: Bool {
        guard let authorities = input.clusterAuthorities, Files.exists(authorities) else { return false }
        let entries: [OperatorSettings.Entry] = [layout.configFile, input.settingsFile, autoFile]
            .flatMap { OperatorSettings.entries(of: ["ssl", Self.name], in: $0) }
        let isFree: Bool = entries.last { $0.name == Self.name }.map { $0.value.isEmpty && $0.file != autoFile } ?? true
        return isFree && OperatorSettings.isOn(value: entries.last { $0.name == "ssl" }?.value)
    }

    /// The line that the settings file has; empty if there is none.
    static func presentLine(input: PostgresSettingsInput) throws(BastionError) -> String {
        (try Files.read(input.settingsFile) ?? "").split(separator: "\n").first(where: isOwn).map { $0 + "\n" } ?? ""
    }

    /// Adds or deletes the line, as `pg_hba.conf` needs it.
    func update() throws(BastionError) {
        var wanted: String = ""
        if let path = input.clusterAuthorities, ManagedBlock.trustsByCertificate(in: try Files.read(layout.hbaFile) ?? ""), canVerify {
            // With this mark it does not count as the operator's.
            wanted = "\(Self.name) = \(SettingsText.quoted(path)) \(LocalConfiguration.includeMark)\n"
        }
        guard try wanted != Self.presentLine(input: input), let text = try Files.read(input.settingsFile) else { return }
        let others: [String] = text.split(separator: "\n").filter { !Self.isOwn(line: $0) }.map { $0 + "\n" }
        try DurableFiles.update(others.joined() + wanted, at: input.settingsFile)
    }

    private static func isOwn(line: Substring) -> Bool { line.hasPrefix(name) && line.hasSuffix(LocalConfiguration.includeMark) }
}
