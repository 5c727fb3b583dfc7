import ClusterModel
import Host

/// The generated passwords of the two service roles. They leave the node only over the authenticated peer link (AG23).
package struct PostgresSecrets: Codable, Sendable, Hashable, CustomStringConvertible {
    package var replicationPassword: String
    package var rewindPassword: String
    /// The SCRAM verifiers given to PostgreSQL; nil until the roles were made. They tell whether a role has our password.
    package var replicationVerifier: String?
    package var rewindVerifier: String?

    package init(replicationPassword: String, rewindPassword: String) {
        self.replicationPassword = replicationPassword
        self.rewindPassword = rewindPassword
    }

    /// Never the contents.
    package var description: String { "PostgresSecrets(hidden)" }

    func hasSamePasswords(as other: PostgresSecrets) -> Bool {
        replicationPassword == other.replicationPassword && rewindPassword == other.rewindPassword
    }

    static func generated() -> PostgresSecrets {
        PostgresSecrets(replicationPassword: password(), rewindPassword: password())
    }

    private static func password() -> String {
        var generator = SystemRandomNumberGenerator()
        return DataID(rawValue: UInt128.random(in: 0...UInt128.max, using: &generator)).description
    }
}

/// Keeps the secrets on disk, and writes libpq's password files from them.
struct SecretStore: Sendable {
    let input: PostgresSettingsInput

    func load() throws(BastionError) -> PostgresSecrets? {
        guard let text = try Files.read(input.secretsFile) else { return nil }
        return try OwnJSON.decode(PostgresSecrets.self, text, input.secretsFile)
    }

    func save(_ secrets: PostgresSecrets) throws(BastionError) {
        try DurableFiles.update(try OwnJSON.encode(secrets, input.secretsFile), at: input.secretsFile)
        try writePassfiles(forReceiver: true)
    }

    /// SE3: a receiver's passfile that a pledge has emptied stays empty.
    func replacePasswords(with secrets: PostgresSecrets) throws(BastionError) {
        if try load()?.hasSamePasswords(as: secrets) != true {
            try DurableFiles.update(try OwnJSON.encode(secrets, input.secretsFile), at: input.secretsFile)
        }
        try writePassfiles(forReceiver: try Files.read(input.passfile)?.hasPrefix("*") == true ? true : nil)
    }

    /// Without secrets nothing is written.
    ///
    /// - Parameter forReceiver: false empties the passfile of `primary_conninfo`: whatever still starts a receiver with an
    ///   old setting cannot log in any more (SE3).
    /// - Parameter forReceiver: nil leaves the receiver's file as it is.
    func writePassfiles(forReceiver: Bool?, lasting: Bool = true) throws(BastionError) {
        guard let secrets = try load() else { return }
        // A password that was kept from Patroni may contain the file's separator.
        let replicationPassword: String = secrets.replicationPassword.escaping("\\:", with: "\\")
        let text = """
            *:*:*:\(input.replicationUser):\(replicationPassword)
            *:*:*:\(input.rewindUser):\(secrets.rewindPassword)

            """
        try DurableFiles.update(text, at: input.jobPassfile, lasting: lasting)
        guard let forReceiver else { return }
        try DurableFiles.update(forReceiver ? text : "# pledged: no upstream\n", at: input.passfile, lasting: lasting)
    }
}
