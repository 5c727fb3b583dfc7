import ClusterModel

extension Redactor {
    /// Variables that pgbastion, systemd or the shell set.
    private static let publicVariables: Set<String> = [
        "PATH", "HOME", "USER", "LOGNAME", "SHELL", "TERM", "OLDPWD", "PGBACKREST_PG1_PATH", "RUNTIME_DIRECTORY", "STATE_DIRECTORY",
        "CONFIGURATION_DIRECTORY", "LOGS_DIRECTORY", LeftoverPrograms.mark,
    ]

    /// For the output of an operator's command, which may echo its arguments and its environment.
    init(words: [String], environment: [String: String]) {
        self.init(words: words + environment.filter { !Self.publicVariables.contains($0.key) }.values)
    }

    /// The same for an archive or restore command of this node.
    init(command: String, input: PostgresSettingsInput) throws(BastionError) {
        let major: Int = DataDirectory.version(input.dataDirectory)?.major ?? 0
        self.init(words: FreeText.words(ofCommand: command), environment: try ServerEnvironment.forCopy(input, major: major, owner: ""))
    }
}
