import ClusterModel

/// The cluster's access rules (decision 0054).
extension ClusterState {
    /// Whether the proxies refuse the clients that the rules would refuse on a direct connection. A cluster that was created with
    /// access rules does from its first entry on; an upgraded one does after `hba enforce`.
    package var enforcesAccessRules: Bool { accessEnforcement ?? isCreatedWithAccessRules }

    /// The first server's rules have yet to become the cluster's.
    package var awaitsFirstAccessRules: Bool { accessRules == nil && isCreatedWithAccessRules }

    /// `finalizeUpgrade` gives an older cluster the same level, so it also sets `accessEnforcement`.
    private var isCreatedWithAccessRules: Bool { accessEnforcement == nil && cluster?.finalizedLevel ?? 0 >= FeatureLevel.accessRules }

    mutating func setAccessRules(_ text: AccessText?, expected: UInt64?, by actor: String, at time: Int64) throws(Rejection) {
        let version: UInt64 = accessRules?.version ?? 0
        guard expected == nil || expected == version else {
            throw Rejection("hba.version", "the access rules have version \(version), not \(expected ?? 0)")
        }
        var next: AccessText? = text
        if text?.ident == nil { next?.ident = accessRules?.text?.ident }
        guard next?.byteCount ?? 0 <= AccessText.maximumBytes else {
            throw Rejection("CS4", "at most \(AccessText.maximumBytes) bytes of access rules")
        }
        accessRules = AccessRulesRecord(text: next, version: version + 1, updatedAt: time, updatedBy: actor)
    }
}
