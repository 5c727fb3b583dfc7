import ClusterModel
import DataCore
import Testing

@Suite struct TimelineSearchTests {
    private func search(after start: UInt32, real: Set<UInt32>, placeholders: Set<UInt32> = []) -> (newest: UInt32, probes: Int) {
        var search = TimelineSearch(after: TimelineID(start))
        var probes = 0
        while let number = search.nextProbe?.rawValue {
            probes += 1
            search.record(finding: real.contains(number) ? .history : placeholders.contains(number) ? .placeholder : .nothing)
        }
        return (search.newest.rawValue, probes)
    }

    @Test func `an archive without a later timeline takes seven probes`() {
        let found = search(after: 2, real: [2])
        #expect(found.newest == 2)
        #expect(found.probes == 7)
    }

    @Test func `the gaps of abandoned promotions and restores are crossed without placeholders`() {
        #expect(search(after: 2, real: [4, 21, 38, 71, 72]).newest == 72)
    }

    @Test(arguments: UInt32(25)...56) func `the real timeline is found however many placeholders were archived`(last: UInt32) {
        #expect(search(after: 6, real: [7, 24, 57], placeholders: Set(8...23).union(25...last)).newest == 57)
    }

    @Test(arguments: UInt32(3)...18) func `a missing placeholder hides nothing`(missing: UInt32) {
        #expect(search(after: 2, real: [19, 20], placeholders: Set(3...18).subtracting([missing])).newest == 20)
    }

    @Test func `a placeholder is never the newest timeline`() {
        #expect(search(after: 2, real: [], placeholders: Set(3...9)).newest == 2)
    }

    @Test func `the search ends if the archive has every name`() {
        #expect(search(after: 1, real: Set(2...20_000)).probes == 10_000)
    }
}
