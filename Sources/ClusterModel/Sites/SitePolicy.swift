/// How the cluster uses the sites of its nodes (SE14 to SE16). A node without a site is in nobody's site, and outside none.
package struct SitePolicy: Sendable, Codable, Hashable {
    /// Where the replicas are that commits wait for, as seen from the primary.
    package enum Synchronous: String, Sendable, Codable, Hashable, CaseIterable { case any, remote, local }

    package var synchronous: Synchronous = .any
    /// Where a new primary goes if it has to leave the site, best first.
    package var ranking: [String] = []
    /// Sites to which only an operator moves the primary.
    package var manual: [String] = []
    /// Replicas of a remote site stream from each other.
    package var cascade: Bool = false

    package init() {}

    /// SE15: the lower, the better for the next primary.
    package func rank(of site: String?, primarySite: String?) -> Int {
        if let site, site == primarySite { return 0 }
        return 1 + (site.flatMap { ranking.firstIndex(of: $0) } ?? ranking.count)
    }

    /// SE15.
    package func needsOperator(toEnter site: String?, primarySite: String?) -> Bool {
        site.map { $0 != primarySite && manual.contains($0) } ?? false
    }

    /// SE14: whether a replica is where `synchronous` asks for. The others only fill the synchronous set up.
    package func prefersConfirmation(from site: String?, primarySite: String?) -> Bool {
        switch synchronous {
        case .any: true
        case .remote: Self.isRemote(site, from: primarySite)
        case .local: site != nil && site == primarySite
        }
    }

    /// Both sites are known, and differ.
    package static func isRemote(_ site: String?, from other: String?) -> Bool { site != nil && other != nil && site != other }

    package var text: String {
        "synchronous.site=\(synchronous.rawValue) sites.ranking=[\(ranking.joined(separator: ", "))] "
            + "sites.manual=[\(manual.joined(separator: ", "))] sites.cascade=\(cascade)"
    }
}

/// What a configuration file says of the `SitePolicy`. For a key that it lacks, the cluster keeps its value: a Raft leader with a short
/// file, such as a witness, must not weaken a guarantee.
package struct SiteSettings: Sendable, Hashable {
    package var synchronous: SitePolicy.Synchronous?
    package var ranking: [String]?
    package var manual: [String]?
    package var cascade: Bool?

    package init() {}

    /// - Parameters:
    ///   - spansSites: The data nodes are in several sites. Then only a file that says `any` lets commits stay in one.
    ///   - isStrict: Commits are to block when the last other site is gone.
    package func applied(to present: SitePolicy, spansSites: Bool, isStrict: Bool) -> SitePolicy {
        var result = present
        let isRemote: Bool = spansSites || (isStrict && present.synchronous == .remote)
        result.synchronous = synchronous ?? (present.synchronous == .local ? .local : isRemote ? .remote : .any)
        result.ranking = ranking ?? present.ranking
        result.manual = manual ?? present.manual
        result.cascade = cascade ?? present.cascade
        return result
    }
}
