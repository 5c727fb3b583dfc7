import ClusterModel

/// SE12: a WAL position that one copy of the data is known to have flushed. Nodes record these outside PGDATA.
package struct KnownPosition: Sendable, Codable, Hashable {
    package var dataID: DataID
    package var position: WALPosition

    private static let walPageBytes: UInt64 = 8192
    private static let longPageHeaderBytes: UInt64 = 40

    package init(dataID: DataID, position: WALPosition) {
        self.dataID = dataID
        self.position = position
    }

    /// The end of the last complete record that a running server reported; nil if the report proves none.
    ///
    /// - Safety: PostgreSQL flushes and sends part of a record only up to a page boundary. Such a position is beyond the end of WAL
    ///   after a crash, so it is never recorded.
    package init?(report: NodeReport) {
        guard let facts = report.facts, facts.unfinishedJob == nil, let dataID = facts.dataID, let server = facts.server else { return nil }
        let reported: [LSN?] =
            server.isInRecovery ? (report.isStreaming ? [server.receivedLSN, server.replayedLSN] : []) : [server.flushLSN]
        let recordEnds: [LSN] = reported.compactMap { $0 }.filter { $0.rawValue % Self.walPageBytes > Self.longPageHeaderBytes }
        guard let lsn = recordEnds.max() else { return nil }
        self.init(dataID: dataID, position: WALPosition(timeline: server.timeline, lsn: lsn))
    }
}

/// SE12: recognises data directories that have less WAL than they once had, as after a volume snapshot was restored.
package enum RevertedData {
    /// The nodes whose pledge ends before a position that their data is known to have reached, with that position.
    static func find(in pledges: [NodeName: Pledge], rules: [AckRule], lineage: Lineage?) -> [NodeName: WALPosition] {
        var known: [KnownPosition] = pledges.values.flatMap { $0.knownPositions ?? [] }
        // A primary flushes WAL before it sends it, so it had whatever its synchronous replicas replayed on its timeline.
        if let rule = rules.last, let dataID = rule.primary.dataID, let timeline = lineage?.links.last?.timeline {
            for member in rule.members {
                guard let pledge = pledges[member.node], pledge.dataID == member.dataID, pledge.position.timeline == timeline else {
                    continue
                }
                known.append(KnownPosition(dataID: dataID, position: WALPosition(timeline: timeline, lsn: pledge.replayed)))
            }
        }
        return pledges.compactMapValues { pledge in
            known.filter { $0.dataID == pledge.dataID && ends(pledge, before: $0.position, lineage: lineage) }.map(\.position).max()
        }
    }

    private static func ends(_ pledge: Pledge, before known: WALPosition, lineage: Lineage?) -> Bool {
        // WAL beyond a fork is not the WAL of the later timeline, whatever its LSN.
        let isOnAncestor: Bool = pledge.position.timeline < known.timeline && lineage?.contains(known.timeline) == true
        let reached: WALPosition = (isOnAncestor ? lineage?.newestPoint(of: pledge) : nil) ?? pledge.position
        return reached.timeline <= known.timeline && reached.lsn < known.lsn
    }

    /// Explains why a stopped replica must keep its data: it has more WAL than the former primary claimed to have written, and a
    /// failover was certified as lossless on that claim. nil if its data contradicts no certificate.
    package static func contradiction(by node: NodeName, stopped: StoppedServer, in state: ClusterState) -> String? {
        let end: WALPosition = stopped.end
        guard stopped.wasStandby, let links = state.servedLineage?.links,
            let (link, next) = zip(links, links.dropFirst()).first(where: { $0.0.timeline == end.timeline }), let fork = link.leftAt,
            let writer = state.timelines.last(where: { $0.timeline == end.timeline })?.node, writer != node,
            let promotion = state.timelines.last(where: { $0.timeline == next.timeline }),
            let certificate = state.certificates.last(where: { $0.newToken == promotion.token }), certificate.provenZero,
            certificate.silent.contains(node), certificate.rules.last?.members.contains(where: { $0.node == node }) == true,
            let claim = certificate.answers.first(where: { $0.node == writer })?.position, claim.timeline == end.timeline,
            end.lsn > max(fork, claim.lsn)
        else { return nil }
        return "SE12: WAL on \"\(node)\" ends at \(end.lsn), but the former primary \"\(writer)\" had only \(claim.lsn) at failover "
            + "\(certificate.operationID); acknowledged commits may exist only on \"\(node)\", so its data is not rewound"
    }
}
