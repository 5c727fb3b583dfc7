import FailoverCore
import SimulationKit
import Testing

/// Whole clusters with random features under random faults. `make simulate` runs more seeds, or replays one with its story.
@Suite struct SwarmTests {
    private static let seeds: [UInt64] = Seeds.upTo(500, short: 100)
    /// They reach situations that are too rare for the first seeds.
    private static let rareSeeds: [UInt64] = [231, 578, 718]

    /// The seeds must reach each of these, or the checks of that feature prove nothing.
    private static let situations: Set<String> = [
        "archive gap filled", "foreign timeline skipped",
        "witness", "strict", "tags", "encryption", "mixed levels", "feature level raised", "consumer", "slot survived", "slot lost",
        "consumer beyond fork", "no room for a clone", "data deleted to fit", "volume reverted", "long recovery", "hook refused",
        "scheduled operation done", "several synchronous replicas", "named standbys", "disturbance", "resumed",
        "killed while suspended", "machine lost for good", "last copy promoted", "rewind retried", "clone starts without its source",
        "crashed standby diverged", "source lost while pg_rewind writes", "major upgrade done", "major upgrade rolled back",
        "major upgrade rolled back with its writes", "fault in a major upgrade", "demotion done", "demotion undone", "demotion diverged",
        "differing replica", "sites", "commit waited for another site", "site lost: failover automatic", "site lost: failover manual",
        "site lost: failover not_needed", "commits lost with a site", "failover stayed in its site",
        "slow shutdown", "stuck consumer disconnected", "WAL fetched before a promotion",
    ]

    @Test func `no seed breaks a promise, and every cluster becomes whole again`() async {
        var reached: Set<String> = []
        await withTaskGroup(of: Set<String>.self) { group in
            for seed in Set(Self.seeds + Self.rareSeeds) {
                group.addTask {
                    let outcome = SimRun.swarm(seed)
                    #expect(outcome.failure == nil, "replay with `make simulate SEED=\(seed)`")
                    return outcome.marks
                }
            }
            for await marks in group { reached.formUnion(marks) }
        }
        #expect(Self.situations.subtracting(reached).isEmpty)
    }

    @Test func `one seed gives one run, bit for bit`() {
        for seed in Self.seeds where seed.isMultiple(of: 100) {
            let (first, second) = (SimRun.swarm(seed), SimRun.swarm(seed, isTold: true))
            #expect(first.hash == second.hash, "seed \(seed)")
            #expect(first.acknowledged == second.acknowledged)
        }
    }

    @Test(arguments: Seeds.upTo(5))
    func `loss of a fifth and jitter of 300 ms never change the primary (CH17)`(seed: UInt64) {
        let sim = Simulation(.calm(seed))
        #expect(sim.bringUp(), "\(sim.complaint ?? "")")
        let token = sim.leaderState?.lastToken
        sim.run(for: seconds(60))
        #expect(sim.checks.violation == nil)
        #expect(sim.checks.newestState.lastToken == token)
    }

    @Test(
        arguments: [
            (348, "SE16: a replica that cascaded in its site never joined a synchronous set that was too small"),
            (588, "SE16: as 348"),
            (1548, "SE14: the checker expected a promoted standby cluster to be strict before its first replica streamed"),
            (364, "AG26: a slot copy that was ready under one primary was promoted after the next one had vacuumed its catalog rows"),
            (733, "SE12: an ordered failover without a provable candidate waited without a hint"),
            (759, "SE12: a replica was reverted after its pledge, and promoted on the strength of it"),
            (1605, "AG27: an upgrade stopped the primary while a replica's connection to it was lost"),
            (6074, "AG29: a node reinit whose rewind had failed never ended, and the node stayed stopped"),
            (6437, "CS8: a restart beside a node reinit made the node clone again and again"),
            (6961, "D48: a stalled guard started the server during a clone, which then replaced its data directory"),
            (1009, "AG27: the checker took an upgrade for undisturbed, although the end of an earlier fault killed the primary's daemon"),
            (1025, "AG26: a former primary that was not rewound kept its slots, although the consumer had read from its successor"),
            (1230, "LE8: a single node whose guard died during a promotion waited for an endless lease to expire"),
            (1593, "SE2: the simulated server took longer to reload than one second of a fast clock"),
            (1995, "SE12: a failover that waited after a restart hold got no hint, and the hinted command was refused"),
            (2194, "DE4: the policy did not run while all disks stalled, and then took the replica for one that had long been well"),
            (2353, "CH13: the operator repeated a hinted failover in step with the late reports of a node with a slow clock"),
            (2969, "SE2: as 1593, with three synchronous replicas"),
            (3021, "RA20: the feature level was raised behind the uncommitted addition of an older member"),
            (3679, "SE13: the scenario made a replica differ just before a scheduled switchover, between two health checks"),
            (3879, "D37: the checker took a primary that a failed demotion had never stopped for one that started again"),
            (4296, "AG26: as 1025, with three data nodes"),
            (4641, "CH13: the operator did not follow the hint of a standby cluster that had never seen its upstream's position"),
            (4829, "AG26: the WAL gap ignored the position of a primary that had rebooted and reported a stopped server"),
            (5167, "D20: a standby was promoted while strict mode was turned on, before its reload of the placeholder took effect"),
            (5450, "SE8: a standby that had missed the change to quorum mode was promoted right after it got the placeholder"),
            (6258, "D20: as 1548, with three synchronous replicas"),
            (6433, "GU1: a guard froze between SIGQUIT and SIGKILL, and its daemon had stopped watching it"),
            (6784, "D48: the operator did not follow the hint to remove the tag nofailover from the last copy"),
            (7147, "CH7: the checker demanded a commit of mode quorum from a failover in mode off, which had recorded its loss"),
            (7320, "CH6: the checker gave the guard of a machine that woke up no time to kill a server that resists SIGSTOP"),
            (8481, "SE2: as 1593, when the former rule was dropped"),
            (8763, "AG26: the simulated server created a slot at its flushed position, before vacuums that were not flushed yet"),
            (18338, "RA13: the simulated disk queued a write of a daemon that had ended, and never completed those of the next one"),
            (28398, "SE17: the operator followed a hint after the loss of a site, and the checker took that failover for automatic"),
            (44028, "AG26: a former primary whose promotion had failed kept its slot, although its successor vacuumed the catalog rows"),
        ] as [(UInt64, String)])
    func `a seed of the swarm that once failed stays green`(seed: UInt64, was: String) {
        #expect(SimRun.swarm(seed).failure == nil, "\(was)")
    }

    /// Each seed broke a promise or hung before the fix that its line names.
    @Test(
        arguments: [
            (7, "LE10: a completed fence in a switchover was never released"),
            (84, "SE10: the only candidate stayed excluded for ever"),
            (3, "LE11: processes left by a dead guard were counted once and never again"),
            (171, "D48: a node whose rewind was interrupted answered a pledge with what it had before"),
            (156, "AG9: a failed reservation of a timeline number was not repeated"),
            (166, "SE4: a former primary that runs as a standby could not prove its own data"),
            (207, "5.2: a server stopped at the end of a hold was not started again"),
            (218, "every order to the guard was answered by a report, and every report by the same order"),
            (245, "D40: a switchover waited 60 s for a primary that was gone"),
            (261, "RA10: a removal that lost its leader half-way was never completed"),
            (332, "SE5: a node on the timeline of an abandoned promotion could not be promoted again"),
            (648, "D32: a server that crashed before its promotion was recorded came back as a standby"),
            (728, "AG14: a standby start after a prepared start in place lacked standby.signal"),
            (1499, "LE12: a manual failover forgot the hold that the guard still counted"),
            (1718, "LE8: assignments of earlier terms counted as this leader's own"),
            (3180, "SE3: a failed stop of the receiver left settings that nobody wrote again"),
        ] as [(UInt64, String)])
    func `a seed that once failed stays green`(seed: UInt64, was: String) {
        let outcome = SimRun.run(.basic(seed, faultTime: seconds(18)))
        #expect(outcome.failure == nil, "\(was)")
    }
}
