/// The pgBackRest stanza that a plain `pgbackrest ... archive-push %p` writes to.
package struct PgBackRestArchive: Sendable, Hashable {
    /// The program, followed by the options that name its configuration file and repository.
    package let invocation: [String]
    package let stanza: String

    /// nil for any other command, and if only a shell could tell what the options mean.
    package init?(archiveCommand: String) {
        let words = HeldArchiveCommand.original(of: archiveCommand).replacing("--stanza ", with: "--stanza=").split(separator: " ").map(
            String.init)
        let location = words.filter { $0.hasPrefix("--config") || $0.hasPrefix("--repo") }
        guard let program = words.first, program.split(separator: "/").last == "pgbackrest", words.contains("archive-push"),
            let option = words.first(where: { $0.hasPrefix("--stanza=") }),
            (location + [option]).allSatisfy({ $0.contains("=") && !$0.contains(where: "'\"$`\\;&|".contains) })
        else { return nil }
        invocation = [program] + location
        stanza = String(option.dropFirst("--stanza=".count))
    }
}
