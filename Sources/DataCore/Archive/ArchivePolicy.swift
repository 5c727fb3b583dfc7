/// D46: what pgbastion does with WAL that waits for the archive, given the server's settings.
package struct ArchivePolicy: Sendable {
    package enum Route: Sendable, Hashable {
        /// The server does not archive.
        case nowhere
        /// Only a running server can call the module, so the files are set aside.
        case library
        case command(String)
    }

    package let route: Route
    private let mode: String

    /// The values of `archive_mode`, `archive_command` and `archive_library`.
    package init(mode: String, command: String, library: String) {
        self.mode = mode
        if mode == "off" {
            route = .nowhere
        } else if !library.isEmpty {
            route = .library
        } else {
            route = command.isEmpty || command == "(disabled)" ? .nowhere : .command(command)
        }
    }

    /// The counterpart of a plain pgBackRest or WAL-G command; nil for any other, whose side effects are unknown.
    package var impliedRestoreCommand: String? {
        guard case .command(let command) = route, !command.contains(where: ";|&<>`".contains),
            let match = command.wholeMatch(of: /(.*\b(?:pgbackrest|wal-g) (?:.* )?)(archive-push|wal-push) ((?:.* )?)["']?%p["']?( .*)?/)
        else { return nil }
        return "\(match.1)\(match.2 == "wal-push" ? "wal-fetch" : "archive-get") \(match.3)%f \"%p\"\(match.4 ?? "")"
    }

    /// Whether no archiver takes the `.ready` files of a running server. With `always` a standby has its own.
    package func isBacklogOrphaned(onStandby: Bool) -> Bool { onStandby && mode == "on" }
}

/// What the archive has under the name of a local file.
package enum ArchiveLookupResult: Sendable {
    case same, other, nothing
    /// There is no `restore_command`.
    case unknown

    package var isPresent: Bool { self == .same || self == .other }

    /// Whether a file counts as archived although `archive_command` failed, as many do for a name that is there already.
    ///
    /// Two promotions in the same segment each leave a `.partial` of that name. Recovery reads neither: the first segment of the new
    /// timeline has the same records. So only one that the archive is known to lack is worth waiting for.
    package func countsAsArchived(refusedFile name: String) -> Bool {
        self == .same || (self != .nothing && name.hasSuffix(".partial"))
    }
}
