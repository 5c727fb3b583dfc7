/// What procedures, backups and simulated clusters are held to; the names of tests carry these ids.
extension RuleTable {
    static let practice = """
        P01 the first node bootstraps the cluster; a running PostgreSQL is adopted, and a standby waits for a failover
        P02 an additional node is cloned, streams, and becomes a voter
        P03 a second node with bootstrap neither joins nor replaces the first cluster
        P04 a node is added under load without a failed transaction
        P05 a removed node gets no traffic, is notified, and stays excluded
        P06 a manual failover works while paused, with the primary's machine down
        P07 a switchover loses no data, and the old primary follows the new one
        P08 while paused no node is promoted, and every node reports the pause
        P09 a backup lists what it includes and what it omits
        P10 a single lost node is recovered without a backup
        P11 a backup of a stopped daemon contains only committed state and changes nothing
        P12 an online backup is taken at one log index, confirmed by a quorum
        P13 one command creates a backup, verifies it and removes old ones
        P14 every node knows the outcome of recent backups
        P15 a node whose Raft directory was emptied rejoins and receives the cluster state
        P16 a wiped node rejoins under its name; its old vote and log no longer count
        P17 after Raft state is lost on all nodes, a backup is restored as a new, paused cluster
        P18 an older backup is restored in the same way
        P19 after a loss of quorum, one surviving node continues with its own state
        P20 a corrupt primary is replaced, and its data is moved aside
        P21 a stopped server, a wrong connection string and a missing pg_hba.conf rule are distinguished
        P22 a failed connection between members is reported with both names
        P23 while two servers are writable, nothing is routed and no node is promoted
        P24 the virtual IP is on at most one node, and the others report why they do not own it
        P25 slots and WAL senders are visible from any node
        P26 every node's metrics are accessible from any node
        P27 the log contains the phrases that the operations guide searches for
        P28 a node with an incompatible version is rejected before it receives anything
        P29 a rolling upgrade needs no PostgreSQL restart and no failover
        P30 a wait ends when its condition holds or it times out, never after a fixed delay
        P31 upgrade-check reports whether the cluster is ready, and the order in which to upgrade its nodes
        P32 a standby cluster follows another cluster, and becomes writable only on request
        P33 an older version starts on the current state, or refuses without modifying it
        P34 a new container continues with the old one's volume
        P35 every check after an upgrade succeeds
        GD1 every procedure works from any node
        GD2 no step waits for a fixed time
        GD3 every changed byte of a backup is detected
        GD4 the newest backup gets its name atomically
        GD5 a restore extracts what was verified, into a directory that it created
        GD6 a Raft leadership transfer does not change the primary
        GD7 the Raft leader is preferably not on the primary's node
        GD8 no decision depends on the wall clock
        GD9 leaving bootstrap in the configuration file is harmless
        GD10 fencing needs no contact with the old primary's machine
        GD11 the cluster state survives a loss of quorum as long as one copy remains
        GD12 there is no need to find the Raft leader first
        GD13 the tests run the operations guide's commands verbatim
        R1 backups are compared only within their own cluster and series
        R2 files that are not backups of this cluster are never modified or counted
        R3 only valid backups count
        R4 the newest backup is the one with the highest epoch, then log index, then time
        R5 keep_last keeps the newest backups
        R6 keep_hourly, keep_daily, keep_weekly and keep_monthly keep the newest backup of each period that has one
        R7 keep_within counts back from the newest valid backup, so nothing expires when backups stop
        R8 a backup is kept if any rule keeps it
        R9 the newest valid backup is always kept
        R10 pinned backups are kept
        R11 backups taken before a restore, a recovery or an upgrade are kept for 30 days
        R12 a backup is removed only when enough newer valid ones exist
        R13 a backup with an implausible date is kept but not counted
        R14 a policy that would keep nothing is refused
        R15 a failed removal does not prevent the remaining ones
        R16 a dry run lists every backup with its reasons
        R17 only one operation modifies the backups at a time
        B1 a backup contains everything that was acknowledged before it started
        B2 a backup fails if a node's state differs
        B3 of two concurrent backups, one is created
        B4 each retention rule applies independently
        B5 a refused restore changes no file
        B6 after all Raft state is lost, a restore needs no PostgreSQL restart
        B7 pending directives in a backup are never executed
        B8 members of the lost cluster neither join, vote nor route
        B10 undoing a restore brings back the old directory, byte for byte
        B11 of several surviving nodes, only the most advanced is proposed
        B12 a voter of a running cluster is neither reset nor recovered
        B14 a successful scheduled backup prints nothing
        C1 a killed backup leaves only complete backup files
        C2 a killed restore leaves either the old directory or the new one
        C3 a failed write leaves no partial result
        F1 every changed or missing byte of a backup is detected
        F2 malicious backup files are rejected with bounded memory use
        F3 identical contents produce identical backup files, which standard tools can read
        F4 a backup contains no secrets from the configuration
        CH1 simulated: at most one Raft leader per term
        CH2 simulated: a Raft leader never truncates its log
        CH3 simulated: logs that match at one index match at all earlier ones
        CH4 simulated: a Raft leader has every committed entry
        CH5 simulated: no two members apply different entries at the same index
        CH6 simulated: at most one server can commit at any instant
        CH7 simulated: no acknowledged commit is missing from the surviving history
        CH10 simulated: fencing tokens and timelines only increase, and are never reused
        CH12 simulated: no session reaches a server with an older fencing token than its proxy knows
        CH13 simulated: after the last fault the cluster recovers in time
        CH14 simulated: data left by an interrupted job is never started
        CH16 random commands: the cluster state stays within its limits
        CH17 simulated: message loss and delay alone never change the primary
        CH18 simulated: a disturbance that leaves no other node better off causes no failover, restart or degradation
        """
}
