import ClusterModel
import Host

/// Finds a server that does not archive with the managed `archive_command`, as after `ALTER SYSTEM`. Its archiver reports success for
/// whatever the other command does.
enum ArchiveOverride {
    /// - Parameter running: The server's `archive_command`; nil if `archive_library` replaces it.
    static func problem(running: String?, managed: SettingsText) -> String? {
        guard let wanted = managed.value(of: "archive_command"), managed.value(of: "archive_library") ?? "" == "",
            running.map(HeldArchiveCommand.original(of:)) != HeldArchiveCommand.original(of: wanted)
        else { return nil }
        let setting: String = running == nil ? "archive_library" : "archive_command"
        return "another \(setting) overrides the managed archive_command, so WAL may not reach the archive; "
            + "run `ALTER SYSTEM RESET \(setting)` and `SELECT pg_reload_conf()` there, then take a backup of the data"
    }
}
