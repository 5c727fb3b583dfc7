/// The duties D1 to D69, each told where it belongs in docs/protocol.md.
extension RuleTable {
    static let duties = """
        D1 A node is writable only under a lease for the highest fencing token, granted after the previous lease provably ended
        D2 The primary is stopped before its lease expires
        D3 A lease is timed from before its request was sent
        D4 A missed renewal within the lease is simply retried
        D5 On loss of the lease the server is stopped immediately, never by a graceful shutdown
        D6 Fencing needs no SQL, no PGDATA I/O and no thread that does database work
        D7 A fence is confirmed only after the last backend has exited
        D8 The watchdog is pinged only while the lease outlasts its timeout; a node that lacks a required watchdog is not promoted
        D9 The wall clock only starts scheduled operations; stored timestamps are informational
        D10 The lease is the only failure detector
        D11 A primary that gets no response from a quorum within the lease is fenced
        D12 Proxies route by the committed fencing token and close sessions of older ones
        D13 The virtual IP is held only under its lease, probed before assignment and announced afterwards
        D14 After a reboot PostgreSQL starts as a standby and becomes writable only with a new fencing token
        D15 A fence and its reason survive restarts, until a rejoin completes or an operator lifts the fence
        D16 Every set of nodes that can acknowledge a commit always overlaps every set whose responses suffice for promotion
        D17 A stronger acknowledgement rule counts only once settled; a weaker one is committed before PostgreSQL applies it
        D18 A new member of the synchronous set counts only after it has flushed all earlier WAL
        D19 Unless the synchronous mode is set to off, only a node that is proven lossless is promoted automatically
        D20 Commits block while too few replicas stream: in strict mode, and by default with three or more data nodes
        D21 A proof uses the positions that standbys confirmed, not the primary's current LSN
        D22 A new primary's synchronous set contains only nodes that can stream from it
        D23 After a restart in place in strict mode, clients wait for the synchronous set
        D24 A cleanly stopped member is removed from the synchronous set like a failed one
        D25 application_name is unique; logical and unmanaged WAL receivers never count
        D26 Only a node that is eligible under SE5 is promoted
        D27 A WAL position is max(flushed, replayed), read at decision time and compared as (timeline, LSN)
        D28 WAL receivers are stopped, within a deadline, before positions are compared
        D29 No node is promoted while another writable server is observed
        D30 An unresponsive member blocks automatic promotion unless the others prove the bound; the override shows possible loss in bytes
        D31 A promotion never waits for a node that is waiting for it
        D32 A promotion is verified by the new timeline, its history file and the end of recovery
        D33 A failed promotion or start releases the lease
        D34 A promotion never blocks lease renewal and needs no prior checkpoint
        D35 Ties are broken by priority, then by name; only the Raft leader decides
        D36 Instructions carry a term, fencing token and remaining time, and are rejected if any is stale
        D37 Switchover phases run in order, and the target is promoted only once it has the shutdown checkpoint
        D38 A switchover waits no longer for the archiver than for a slow session
        D39 Slow backends and dead subscribers delay a switchover only up to its timeouts; then it fails
        D40 Before the point of no return every failure restores the old primary
        D41 Other replicas follow the new primary by a reload (PostgreSQL 13+) and keep their sessions
        D42 Divergence is determined by lineage, fork point and actual end of WAL, even on the same timeline
        D43 A diverged former primary is not started until it is rewound
        D44 A rewind starts only if all preconditions of AG19 hold; a failing one is reported
        D45 A rewind target that was not shut down cleanly first runs crash recovery, without archiving
        D46 Unarchived WAL is retained, and archived by the next primary or before a rewind; a gap is reported
        D47 After a rewind, local configuration files are byte-identical and slots copied from the source are removed
        D48 Data keeps its identity until a clone or rewind passes its point of no return; a later interruption leads to a re-clone
        D49 Replaced data is moved aside, not wiped automatically
        D50 Only one clone runs at a time, into a new directory
        D51 A clone's source is the node named in the directive, a replica tagged clonefrom, or the primary
        D52 A lease holder with an empty data directory releases the lease
        D53 Every data node has a replication slot for every other
        D54 Unmanaged slots are never dropped; lost managed slots are recreated
        D55 A slot with a stale xmin is recreated
        D56 Logical slots are copied to the next primary, never ahead of their consumers' confirmed positions
        D57 A replica runs with recovery_target_timeline=latest, no other recovery target, and the conninfo of AG22
        D58 Settings that must not be lower on a replica are raised there first, and lowered on the primary first
        D59 A timeline ID is never reused
        D60 Data with a different system identifier is rejected
        D61 A PID file alone proves nothing
        D62 The state in the control file determines the next step for a stopped server
        D63 A timed-out check does not prove that the server is down
        D64 A stalled disk on the primary causes a failover; a full disk does not
        D65 While paused, nothing is promoted, started, stopped or wiped automatically; lease expiry still fences
        D66 Time-limited requests expire automatically
        D67 A removed node, or one with an old cluster id, is rejected
        D68 Restored metadata is untrusted until observed
        D69 Every refusal names its rule
        """
}
