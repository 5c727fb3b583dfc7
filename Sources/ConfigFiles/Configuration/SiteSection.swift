import ClusterModel

/// Where nodes are, and what the cluster makes of that.
extension ConfigurationKey {
    static let siteKeys: [ConfigurationKey] = [
        Self(
            "node.site", \.node.site, .optional(.site), "its data center or availability zone", .reload, standard: "none", example: "east"),
        Self(
            "synchronous.site", \.sites.synchronous, .optional(.choice),
            "remote: commits wait for a replica outside the primary's site; local: for one inside, and can be lost with that site",
            [.reload, .cluster], standard: "remote if the data nodes are in several sites, unless the cluster has local",
            example: "remote"),
        Self(
            "sites.ranking", \.sites.ranking, .optional(.sites), "where a new primary goes if it cannot stay in the site, best first",
            [.reload, .cluster], standard: "the cluster's current value; empty in a new one", example: "[east, west]"),
        Self(
            "sites.manual", \.sites.manual, .optional(.sites), "sites to which only an operator moves the primary", [.reload, .cluster],
            standard: "the cluster's current value; empty in a new one", example: "[backup]"),
        Self(
            "sites.cascade", \.sites.cascade, .optional(.flag),
            "replicas of a remote site stream from each other, unless commits wait for them", [.reload, .cluster],
            standard: "the cluster's current value; false in a new one", example: "false"),
    ]
}

extension ValueKind where Value == String {
    fileprivate static var site: ValueKind {
        ValueKind("a site name: \(NodeName.form)", .pattern(NodeName.pattern)) { text, _ in NodeName.isValid(text) ? text : nil }
    }
}

extension ValueKind where Value == [String] {
    fileprivate static var sites: ValueKind { .list(of: "a site name", .pattern(NodeName.pattern)) { NodeName.isValid($0) ? $0 : nil } }
}
