import ClusterModel

/// The cluster's access rules (decision 0054).
extension ClusterState {
    /// Whether proxies of 1.2.0 apply the access rules. Later ones always do.
    package var enforcesAccessRules: Bool { accessEnforcement ?? isCreatedWithAccessRules }

    /// The primary's rules have yet to become the cluster's.
    package var awaitsFirstAccessRules: Bool { accessRules == nil }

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
