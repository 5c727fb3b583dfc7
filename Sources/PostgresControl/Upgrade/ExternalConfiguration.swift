import ClusterModel
import Host

/// Configuration files outside the data directory during a major upgrade. They stay where they are, except in Debian's layout: there
/// the directory names the version, and purging the old package would delete the data of every cluster that is listed under it.
struct ExternalConfiguration: Sendable {
    let input: PostgresSettingsInput
    var debianRoot: String = "/etc/postgresql"

    /// Records the files' places, which the new data directory does not know.
    func remember(layout: ConfigurationLayout) throws(BastionError) {
        guard !layout.configFile.hasPrefix(input.dataDirectory + "/") else { return }
        var adopted: AdoptedConfiguration =
            try AdoptedConfiguration.read(input.adoptedFile)
            ?? AdoptedConfiguration(configFile: "", hbaFile: "", identFile: "", settings: [:])
        (adopted.configFile, adopted.hbaFile, adopted.identFile) = (layout.configFile, layout.hbaFile, layout.identFile)
        try adopted.write(input.adoptedFile)
    }

    /// Where Debian's layout has this configuration for `major`; nil in any other layout.
    func debianDirectory(of configFile: String, major: Int) -> String? {
        let directory: String = Paths.parent(of: configFile)
        guard Paths.parent(of: Paths.parent(of: directory)) == debianRoot else { return nil }
        return "\(debianRoot)/\(major)/\(Paths.name(of: directory))"
    }

    func move(from: Int, to: Int) throws(BastionError) {
        guard var adopted = try AdoptedConfiguration.read(input.adoptedFile),
            let source: String = debianDirectory(of: adopted.configFile, major: from),
            let target: String = debianDirectory(of: adopted.configFile, major: to)
        else { return }
        if Files.exists(source), !Files.exists(target) {
            try DurableFiles.makeDirectory(Paths.parent(of: target), mode: 0o755)
            try DurableFiles.move(source, to: target)
        }
        guard let names: [String] = try Files.list(target) else { return }
        func moved(_ text: String) -> String { text.replacing(source + "/", with: target + "/") }
        for path in names.filter({ $0.hasSuffix(".conf") }).map({ target + "/" + $0 }) {
            guard let bytes: [UInt8] = try Files.readBytes(path) else { continue }
            let changed = bytes.replacing((source + "/").utf8, with: (target + "/").utf8)
            try DurableFiles.update(changed, at: path, mode: LocalConfiguration.mode(of: path))
        }
        (adopted.configFile, adopted.hbaFile) = (moved(adopted.configFile), moved(adopted.hbaFile))
        adopted.identFile = moved(adopted.identFile)
        try adopted.write(input.adoptedFile)
    }
}
