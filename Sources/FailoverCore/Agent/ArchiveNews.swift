import ClusterModel

/// D46: what a node has yet to store of its primary's report on the WAL archive.
package struct ArchiveNews: Sendable, Hashable {
    /// nil: no primary of this cluster archives, so no WAL is retained for the archive.
    package let progress: ArchiveProgress?

    /// nil if the node is up to date or the primary, and while no primary reports on its archiver.
    package init?(context c: AgentContext) {
        if c.state.isStandby {
            progress = nil
        } else {
            guard let primary = c.state.primary, primary.phase == .serving, primary.node != c.me,
                let facts = c.report(of: primary.node)?.facts, facts.server?.isInRecovery == false, facts.archive != nil,
                facts.systemIdentifier == c.facts?.systemIdentifier
            else { return nil }
            progress = facts.archiveProgress
        }
        guard progress != c.facts?.archiveProgress else { return nil }
    }
}
