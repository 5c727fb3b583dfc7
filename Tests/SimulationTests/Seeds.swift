import FoundationEssentials

/// `make test` runs the first seeds of each simulation. `make test-simulation` sets `PGBASTION_ALL_SEEDS`.
enum Seeds {
    private static let runsAll = ProcessInfo.processInfo.environment["PGBASTION_ALL_SEEDS"] != nil

    static func upTo<Seed: FixedWidthInteger>(_ last: Seed, short: Seed = 2) -> [Seed] where Seed.Stride: SignedInteger {
        Array(1...(runsAll ? last : min(last, short)))
    }
}
