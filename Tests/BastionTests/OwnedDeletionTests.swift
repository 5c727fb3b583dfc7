import ClusterModel
import Glibc
import Host
import Operations
import Testing

@testable import LocalNode
@testable import LocalSandbox
@testable import Recovery

/// Commands that delete directories, beside directories of the operator.
@Suite struct OwnedDeletionTests {
    private let folder = StoppedNode()

    @Test func `a purge deletes only generated names, and logs it`() async throws {
        let (ours, theirs) = (folder.raft + ".reset-20200101T000000Z", [".reset-1", ".reset-before-2019"].map { folder.raft + $0 })
        try folder.make(entries: 3, committed: 3)
        Files.removeTree(folder.raft)
        for path in theirs + [ours, folder.raft] { try DurableFiles.makeDirectories(path) }
        let site = try RecoverySite(configurationPath: folder.path("pgbastion.yaml"))
        try DurableFiles.makeDirectories(folder.path("state"))
        var input = ResetInput()
        input.purgeOlder = DurationValue(.seconds(60))
        let plan = try await NodeReset(site: site).plan(input)
        #expect(plan.purges == [ours])
        _ = try NodeReset(site: site).carryOut(plan)
        #expect(access(ours, F_OK) != 0 && theirs.allSatisfy { access($0, F_OK) == 0 })
        #expect(Files.text(of: folder.path("state/deletions.log"))?.contains(ours) == true)
    }

    @Test func `a drill spares a scratch directory that the operator renamed`() throws {
        let kept = folder.path("pgbastion-drill-Ab12Cd-keep")
        try DurableFiles.makeDirectories(kept)
        try DurableFiles.replace("", at: kept + "/drill.lock")
        try ScratchDirectory(in: folder.directory).delete()
        #expect(Files.names(in: kept) == ["drill.lock"])
    }

    @Test func `the copy of a sandbox does not lead to the original`() throws {
        let (original, copy) = (folder.path("original"), folder.path("copy"))
        for path in [original, copy] { try DurableFiles.makeDirectories(path) }
        try SandboxLayout(directory: original, count: 1, basePort: 20_000, binDirectory: "/nonexistent", token: "t").save()
        try DurableFiles.replace(try #require(Files.text(of: SandboxLayout.file(original))), at: SandboxLayout.file(copy))
        #expect(try SandboxLayout.load(original).directory == original)
        let refusal = #expect(throws: BastionError.self) { try SandboxLayout.load(copy) }
        #expect(refusal?.code == .preconditionFailed)
    }
}
