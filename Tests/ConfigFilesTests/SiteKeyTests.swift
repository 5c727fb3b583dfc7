import ClusterModel
import Testing

@testable import ConfigFiles

/// `node.site`, `synchronous.site` and `sites`.
@Suite struct SiteKeyTests {
    private func file(site: String? = "east", _ rest: String = "") -> String {
        "node: {name: node1, address: 10.0.1.1\(site.map { ", site: \($0)" } ?? "")}\n\(rest)"
    }

    @Test func `SE14: without the key, commits wait for another site whenever there is one`() throws {
        let sites = try loaded(file()).configuration.sites
        let remote = sites.applied(to: SitePolicy(), spansSites: true, isStrict: false)
        #expect(remote.synchronous == .remote)
        #expect(sites.applied(to: remote, spansSites: false, isStrict: false).synchronous == .any)
        #expect(sites.applied(to: remote, spansSites: false, isStrict: true).synchronous == .remote)
    }

    @Test func `a key that the file lacks keeps the cluster's value, and an empty list clears it`() throws {
        var present = SitePolicy()
        (present.synchronous, present.ranking, present.manual, present.cascade) = (.remote, ["east"], ["west"], true)
        #expect(try loaded(file()).configuration.sites.applied(to: present, spansSites: true, isStrict: false) == present)
        let cleared = file("synchronous: {site: any}\nsites: {ranking: [], manual: [], cascade: false}")
        #expect(try loaded(cleared).configuration.sites.applied(to: present, spansSites: true, isStrict: false) == SitePolicy())
        let all = file("synchronous: {site: remote}\nsites: {ranking: [east], manual: west, cascade: true}")
        #expect(try loaded(all).configuration.sites.applied(to: SitePolicy(), spansSites: true, isStrict: false) == present)
    }

    @Test func `what cannot work is refused or pointed out`() throws {
        #expect(errors(file(site: "two words")).first?.contains("a site name") == true)
        #expect(errors(file("sites: {manual: [a b]}")).first?.contains("a site name") == true)
        #expect(try loaded(file(site: nil, "synchronous: {site: remote}")).warnings.contains { $0.description.contains("needs node.site") })
        let warnings = try loaded(file("synchronous: {site: remote, mode: \"off\"}")).warnings.map(\.description)
        #expect(warnings.contains { $0.contains("synchronous.site has no effect") })
    }
}
