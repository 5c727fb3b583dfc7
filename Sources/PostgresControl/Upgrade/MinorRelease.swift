import ClusterModel

/// A release of PostgreSQL, such as 15.20. It can write catalog entries that the earlier releases of a higher major version reject.
struct MinorRelease: Sendable, CustomStringConvertible {
    let version: PostgresVersion
    let minor: Int

    var description: String { "\(version.major).\(minor)" }

    /// - Parameter programVersion: The output of `postgres --version`. A beta or a release candidate has no minor number.
    init?(programVersion: String) {
        guard let match = programVersion.firstMatch(of: /\) (\d+)\.(\d+)/), let major = Int(match.1), let minor = Int(match.2) else {
            return nil
        }
        self.version = PostgresVersion(major: major)
        self.minor = minor
    }

    /// What to do after `pg_upgrade` has failed between the programs that print these versions; nil unless the target is known to be older.
    static func advice(source: String, target: String) -> String? {
        guard let old = MinorRelease(programVersion: source), let new = MinorRelease(programVersion: target),
            let oldRound: Int = old.version.releaseRound(minor: old.minor), let newRound: Int = new.version.releaseRound(minor: new.minor),
            newRound < oldRound
        else { return nil }
        return "the likely cause is that PostgreSQL \(new) was released before \(old); "
            + "install the latest minor release of PostgreSQL \(new.version.major) on every data node and try again"
    }
}
