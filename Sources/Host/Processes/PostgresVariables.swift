import FoundationEssentials
import Glibc

/// The `PG*` variables, from which libpq and PostgreSQL's programs take whatever they are not told, and which beat a password file.
package enum PostgresVariables {
    private static let prefixesOfOthers: [String] = ["PGBASTION_", "PGBACKREST_"]

    /// Neither this process nor a program that it starts sees them afterwards. Call it before there is a second thread.
    package static func removeFromEnvironment() {
        for name in ProcessInfo.processInfo.environment.keys where name.hasPrefix("PG") {
            if !prefixesOfOthers.contains(where: { name.hasPrefix($0) }) { unsetenv(name) }
        }
    }
}
