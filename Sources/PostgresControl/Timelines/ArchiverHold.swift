import ClusterModel
import Host

/// D59: makes PostgreSQL's archiver wait with WAL segments while history files below their timeline are being archived.
///
/// The hold is a last line of the settings file that puts a wait before `archive_command`. The wait ends when `marker` is deleted.
struct ArchiverHold: Sendable {
    let input: PostgresSettingsInput

    private var marker: String { input.ownDirectory + "/archiver-hold" }
    var isActive: Bool { Files.exists(marker) }

    /// What ends the settings file; empty without a hold.
    func line() throws(BastionError) -> String { try Files.read(marker) ?? "" }

    /// Takes effect with the next reload or start.
    ///
    /// - Returns: false if it was in place already.
    @discardableResult
    func begin(before command: String) throws(BastionError) -> Bool {
        let path = ShellWord.quoted(marker).replacing("%", with: "%%")
        let text = "archive_command = \(SettingsText.quoted(HeldArchiveCommand.text(of: command, marker: path)))\n"
        guard try text != line() else { return false }
        try DurableFiles.write(text, to: marker, lasting: false)
        try rewriteSettings()
        return true
    }

    /// Takes effect at once.
    func end() throws(BastionError) {
        guard isActive else { return }
        try DurableFiles.remove(marker)
        try rewriteSettings()
    }

    private func rewriteSettings() throws(BastionError) {
        guard let text = try Files.read(input.settingsFile) else { return }
        let kept = text.split(separator: "\n").filter { !$0.contains(HeldArchiveCommand.signature) }.map { $0 + "\n" }
        try DurableFiles.update(kept.joined() + (try line()), at: input.settingsFile, lasting: false)
    }
}
