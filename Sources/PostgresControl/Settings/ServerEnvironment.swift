import ClusterModel
import FoundationEssentials
import Host

/// Debian keeps the environment of a server in the file `environment` beside its configuration; an `archive_command` may need it.
enum ServerEnvironment {
    /// What the server and backup tools get from this process: credentials and options of such tools, but nothing that changes how
    /// PostgreSQL, libpq or pgbastion behave.
    static func inherited(from process: [String: String] = ProcessInfo.processInfo.environment) -> [String: String] {
        let withheld = ["PG", "LC_", "LANG", "LD_", "SUDO_", "SSH_AUTH_", "XDG_", "LISTEN_", "WATCHDOG_", "NOTIFY_SOCKET"]
        let user = PostgresSettingsInput.serviceUser
        return process.filter { name, _ in
            guard name.first?.isLetter == true, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }),
                !["PATH", "PWD", "TZ", "TMPDIR"].contains(name)
            else { return false }
            return name.hasPrefix("PGBACKREST_") || !withheld.contains { name.hasPrefix($0) }
        }.merging(["HOME": user.home, "USER": user.name, "LOGNAME": user.name]) { _, own in own }
    }

    /// The environment of a copy method and of a recovery server, also on a node without data.
    ///
    /// - Parameter owner: The data directory under which `LeftoverPrograms` finds them.
    static func forCopy(_ input: PostgresSettingsInput, major: Int, owner: String) throws(BastionError) -> [String: String] {
        var values = inherited()
        values["PATH"] = "\(input.binDirectory):/usr/local/bin:/usr/bin:/bin"
        values.merge(try read(input, major: major)) { _, file in file }
        values[LeftoverPrograms.mark] = owner
        return values
    }

    /// The file beside the configuration in use, else that of the Debian cluster which is named like the data directory.
    static func read(_ input: PostgresSettingsInput, major: Int) throws(BastionError) -> [String: String] {
        let used = ConfigurationLayout(input, major: major).configFile
        let debian = "/etc/postgresql/\(major)/\(Paths.name(of: input.dataDirectory))/postgresql.conf"
        return try read(besides: used.hasPrefix("/etc/postgresql/") ? used : debian)
    }

    static func read(besides configFile: String) throws(BastionError) -> [String: String] {
        guard configFile.hasPrefix("/etc/postgresql/") else { return [:] }
        return parse(try Files.read(Paths.parent(of: configFile) + "/environment") ?? "")
    }

    /// `NAME = value` or `NAME = 'any value'`, as in `postgresql.conf`.
    static func parse(_ text: String) -> [String: String] {
        let assignments = SettingsText(text).lines.compactMap { line in line.assignment.flatMap { $0.name == line.text ? nil : $0 } }
        return Dictionary(assignments.map { ($0.name, $0.value) }) { _, last in last }
    }
}
