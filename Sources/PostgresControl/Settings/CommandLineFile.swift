import ClusterModel
import Host

/// Managed parameters that only the command line carries, kept beside the settings file: the server is started when nobody
/// can be asked for them.
enum CommandLineFile {
    static func write(_ parameters: [String: String], _ input: PostgresSettingsInput) throws(BastionError) {
        let values = parameters.filter { PostgresParameterRules.commandLine.contains($0.key) }
        let lines = values.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)\n" }.joined()
        guard try Files.read(input.commandLineFile) ?? "" != lines else { return }
        try DurableFiles.update(lines, at: input.commandLineFile)
    }

    static func read(_ input: PostgresSettingsInput) throws(BastionError) -> [String: String] {
        var values: [String: String] = [:]
        for line in (try Files.read(input.commandLineFile) ?? "").split(separator: "\n") {
            let parts = line.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, PostgresParameterRules.commandLine.contains(String(parts[0])),
                PostgresParameterRules.number(String(parts[1]), of: String(parts[0])) != nil
            else { continue }
            values[String(parts[0])] = String(parts[1])
        }
        return values
    }

    /// What the next start gives the server, but for what a standby's WAL demands.
    ///
    /// - Parameter adopted: What the operator's own configuration said (`AdoptedConfiguration.settings`).
    static func next(
        _ input: PostgresSettingsInput, version: PostgresVersion, adopted: [String: String]
    ) throws(BastionError) -> [String: Int] {
        var values = AdoptedConfiguration.raising(version.commandLineDefaults, by: adopted)
        values.merge(input.commandLineSettings) { _, configured in configured }
        values.merge(try read(input)) { _, managed in managed }
        return Dictionary(
            uniqueKeysWithValues: PostgresParameterRules.commandLine.compactMap { name in
                values[name].flatMap { PostgresParameterRules.number($0, of: name) }.map { (name, $0) }
            })
    }
}
