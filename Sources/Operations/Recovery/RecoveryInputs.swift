import ClusterModel

/// The parameters of `restore`, also as `restore.bootstrap` and `restore.undo`.
package struct RestoreInput: Codable, Sendable, DataRestoreOptions {
    package var archive: String?
    package var dir: String?
    package var kit: String?
    package var bootstrap: Bool?
    package var to: String?
    package var section: String?
    package var undo: Bool?
    package var asNewNode: Bool?
    package var assumeDead: Bool?
    package var override: [String]?
    package var node: String?
    package var identity: String?
    package var address: String?
    package var tokenFile: String?
    package var set: [String]?
    package var noData: Bool?
    package var method: String?
    package var dataBackup: String?
    package var target: String?
    package var targetTimeline: String?
    package var targetExclusive: Bool?

    package init(archive: String? = nil) { self.archive = archive }

    /// Members that answer, or may still run, do not stop it.
    package var ignoresMembers: Bool { assumeDead == true }
    package func passesOver(_ check: String) -> Bool { override?.contains(check) == true }
}

/// The parameters of `raft recover`.
package struct RecoverInput: Codable, Sendable {
    package var plan: Bool?
    package var apply: Bool?
    package var undo: Bool?
    package var with: [String]?
    package var override: [String]?
}

/// The parameters of `node reset`.
package struct ResetInput: Codable, Sendable {
    package var purgeOlder: DurationValue?
    package var bootstrap: Bool?
    package var override: [String]?

    package init(override: [String] = []) { self.override = override }

    package func passesOver(_ check: String) -> Bool { override?.contains(check) == true }
}

/// The parameters of `config init`.
package struct ConfigInitInput: Codable, Sendable {
    package var node: String?
    package var address: String?
    package var bootstrap: Bool?
    package var join: String?
    package var tokenFile: String?
    package var fromBackup: String?
    package var dir: String?
    package var identity: String?
    package var kit: String?
    package var override: [String]?
    package var out: String?
    package var force: Bool?
    package var set: [String]?
}
