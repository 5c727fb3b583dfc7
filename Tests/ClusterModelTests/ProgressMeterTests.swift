import ClusterModel
import Testing

@Suite struct ProgressMeterTests {
    private func sample(state: String = "S", bytes: UInt64 = 0, slices: Int = 0, channel: String = "0") -> ProcessSample? {
        let files: [String: String] = [
            "stat": "7 (post) gres) \(state) 1 7",
            "io": "rchar: \(bytes / 2)\nwchar: \(bytes / 2)\nsyscr: 9\nread_bytes: 4096\n",
            "schedstat": "1 1 \(slices)\n", "wchan": channel,
        ]
        return ProcessSample { files[$0] ?? "" }
    }

    /// One verdict per second.
    private func verdicts(samples: [ProcessSample?]) -> [Bool] {
        var meter: ProgressMeter = ProgressMeter()
        return samples.map { (sample: ProcessSample?) -> Bool in
            let found: [Int32: ProcessSample] = sample.map { [7: $0] } ?? [:]
            return meter.record(samples: found, elapsed: .seconds(1))
        }
    }

    @Test func `reading WAL is progress, and polling for it is not`() {
        #expect(verdicts(samples: [sample(), sample(bytes: 160_000), sample(bytes: 193_000), nil]) == [false, true, false, false])
        #expect(verdicts(samples: [sample(channel: "ep_poll"), sample(bytes: 160_000, channel: "ep_poll")]) == [false, false])
    }

    @Test func `a slow fsync is progress, a hung disk and a stopped process are not`() {
        let hung: [ProcessSample?] = Array(repeating: sample(state: "D", slices: 2), count: 11)
        let expected: [Bool] = [false] + Array(repeating: true, count: 10) + [false]
        #expect(verdicts(samples: [sample(state: "D", slices: 1)] + hung) == expected)
        #expect(!verdicts(samples: hung).contains(true))
        #expect(verdicts(samples: [sample(state: "R"), sample(state: "T", slices: 1)]) == [false, false])
    }

    @Test func `a process that has ended has no sample`() {
        #expect(ProcessSample(read: { _ in "" }) == nil)
    }
}
