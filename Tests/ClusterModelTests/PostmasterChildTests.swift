import ClusterModel
import Testing

@Suite struct PostmasterChildTests {
    private func child(state: String = "S", ignored: UInt64, caught: UInt64) -> PostmasterChild? {
        PostmasterChild(stat: "7 (post) gres) \(state) \(String(repeating: "0 ", count: 29))\(ignored) \(caught) 0\n")
    }

    /// The masks are those of a running PostgreSQL 15.
    @Test func `a child is recognized by the signals that it handles`() {
        #expect(child(ignored: 24_145_920, caught: 536_873_479)?.role == .checkpointer)
        #expect(child(ignored: 24_121_344, caught: 536_898_055)?.role == .connection)
        #expect(child(ignored: 24_129_538, caught: 536_889_861)?.role == .archiver)
        #expect(child(ignored: 24_129_542, caught: 536_889_857)?.role == .archiver, "while its command runs")
        #expect(child(ignored: 24_123_392, caught: 536_896_135)?.role == .backend)
        #expect(child(ignored: 24_121_344, caught: 536_898_183)?.role == .connection, "the autovacuum launcher")
        #expect(child(ignored: 24_131_586, caught: 536_887_813)?.role == .backend, "the background writer")
    }

    @Test func `the handler for SIGFPE that a preloaded library leaves to every child changes nothing`() {
        #expect(child(ignored: 24_145_920, caught: 536_873_479 + 128)?.role == .checkpointer)
        #expect(child(ignored: 24_121_344, caught: 536_898_055 + 128)?.role == .connection)
        #expect(child(ignored: 24_129_538, caught: 536_889_861 + 128)?.role == .archiver)
    }

    @Test func `LE16: a session that ignores SIGTERM is still a backend, and so is an unknown process`() {
        #expect(child(ignored: 24_123_392 + 16384, caught: 536_896_135 - 16384)?.role == .backend)
        #expect(child(ignored: 0, caught: 0)?.role == .backend)
        #expect(child(state: "Z", ignored: 0, caught: 0) == nil)
        #expect(PostmasterChild(stat: "") == nil)
    }
}
