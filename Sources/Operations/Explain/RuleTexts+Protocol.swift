/// The rules of the protocol; docs/protocol.md tells how they belong together.
extension RuleTable {
    static let protocolRules = """
        PR1 two servers of one cluster can never commit at the same time
        PR2 no acknowledged commit is lost in modes quorum and strict while synchronous replication is not degraded
        PR3 a committed change of the cluster state survives the loss of any minority of voters
        PR4 no silent loss: every failover records a loss certificate with a proven zero, an upper bound, or why the loss is unknown
        PR5 a stale directive, from an old term or fencing token or from before a restart, is never executed
        PR6 PostgreSQL keeps running when the daemon is stopped, restarted or upgraded, or crashes and returns within the lease
        PR7 with a quorum and one candidate proven lossless, the cluster recovers; every wait has a deadline and an explanation
        PR8 every decision, including a refusal, is recorded with its rules and inputs
        AS1 every machine's raw monotonic clock runs within 1 % of real time, and a suspension is detectable
        AS2 near the lease deadline, the guard or the daemon gets CPU time whenever PostgreSQL does
        AS3 machines and networks may fail in any way except forging data; what fsync confirmed is durable
        AS4 only pgbastion starts PostgreSQL writable or promotes it; a violation is detected and fenced
        AS5 PostgreSQL keeps its guarantees with fsync and full_page_writes on, and applies a reloaded setting within 1 s
        AS6 no two running machines share a Raft directory or a copy of one
        RA1 terms, election restriction and log matching apply; only current-term entries are committed by counting replicas
        RA2 a pre-vote precedes every election, except in a leadership transfer
        RA3 a member that recently heard from a Raft leader ignores vote requests, except in a leadership transfer
        RA4 a Raft leader steps down after 1 s without responses from a quorum
        RA5 a new Raft leader confirms, grants and decides nothing until an entry of its own term is applied
        RA6 a linearizable read waits for a completed heartbeat round and for the commit index at its start
        RA7 a heartbeat round completes when a quorum of the latest membership answers it in the Raft leader's term
        RA8 a leadership transfer stops proposals, catches the target up, and is aborted after one election timeout
        RA9 new nodes are learners and become voters when they have caught up
        RA10 membership changes one voter at a time, with at most one change uncommitted
        RA11 a Raft leader that removes itself leads until that is committed; a removed member is notified and stays excluded
        RA12 snapshots compact the log and are verified before use
        RA13 persist, then send, then act
        RA14 at startup, entries after the snapshot are applied only once a Raft leader confirms them
        RA15 a new commit index is sent immediately
        RA16 after a split vote a candidate retries after a random delay
        RA17 a Raft leader that is on the primary's node or in its site, or cannot reach it, transfers leadership to a more suitable voter
        RA18 a Raft leader with a stalled disk transfers leadership; one whose process was paused waits before it decides
        RA19 every handshake carries the cluster id and member id; other clusters and removed members are rejected
        RA20 an entry that this version cannot read is never applied
        RA21 all Raft queues are bounded, and bulk data cannot delay urgent messages
        RA22 members authenticate each other with the cluster secret; the API token admits only a request to join
        RA23 one certificate authority, shared by all members, signs their certificates
        ST1 log entries, the vote and snapshots are stored in separate files, written with full fsync
        ST2 the vote is written before the entries, and a write completes only when both are flushed
        ST3 every row has a checksum, verified when it is read
        ST4 log indexes have no gaps and terms never decrease
        ST5 a corrupt log excludes its node from Raft and is never truncated as a repair
        ST6 a snapshot is written, flushed and renamed into place; the log is compacted only up to a verified snapshot
        ST7 on a full disk nothing is acknowledged and nothing is deleted
        ST8 after an I/O error the process exits without retrying the flush
        ST9 a write that takes longer than 1 s is a stall; no lease or timer waits for it
        ST10 a clean stop leaves a directory that can be copied
        ST11 an old copy of a Raft directory is excluded, because it would have forgotten votes
        ST12 members record each other's starts and log positions; a node that is behind that record was reverted, and rejoins empty
        RA24 a restarted node reads the members' addresses from its stored log, without waiting for a Raft leader
        RA25 a member of a cluster that was replaced by a restore or recovery leaves Raft, unless its primary still serves
        RA26 a member that cannot be reached at its registered address is registered at the address it announces
        CS1 applying an entry depends only on the state and the entry
        CS2 an entry proposed in one term and committed in another has no effect
        CS3 only the Raft leader's own policy issues policy commands
        CS4 a failed precondition is reported and changes nothing
        CS5 a repeated request returns its first result
        CS6 all members compute digests of the state, and a mismatch raises an alarm
        CS7 the Raft leader that committed a duration times it; a successor restarts the timer at its election
        CS8 a committed directive is only a permission: a node acts when the current Raft leader instructs it
        LE1 leases use the raw monotonic clock; a suspension of the holder's machine ends its lease
        LE2 timestamps are taken before sending and after receiving
        LE3 a lease is timed from before its request was sent
        LE4 before the lease expires, the guard suspends or fences the server; fencing cannot be canceled
        LE5 a lease belongs to one incarnation of one guard
        LE6 the Raft leader accepts a lease request only from the current holder with the current fencing token
        LE7 a lease is granted after a quorum answers a heartbeat round that started after the request
        LE8 a new primary is assigned only if the last one released its lease, let it expire, is the same node, or was attested as down
        LE9 losing Raft leadership in the meantime costs only time
        LE10 a node releases its lease when its server has stopped and will not run again under this fencing token
        LE11 a fence is confirmed only when no server process remains
        LE12 a change that shortens the Raft leader's wait is committed only after the guard has lowered its own limit
        LE13 a primary whose lease expires is suspended with SIGSTOP, and keeps its sessions
        LE14 only a new lease for the same fencing token resumes a suspended primary
        LE15 a suspended primary that cannot be resumed is killed without running again
        LE16 a shutdown checkpoint may outlast the lease once no session and no WAL sender is left
        GU1 fencing is an immediate shutdown, followed by killing all server processes until none remains
        GU2 the lease deadline is enforced by a timer and by clock readings every 50 ms
        GU3 a server promoted by anything but the guard is fenced
        GU4 a guard never arms a fencing token that it has fenced
        GU5 at machine shutdown the server does a fast shutdown within the lease
        DE1 the postmaster exited
        DE2 the primary's lease expired; a failover starts if another node could take over
        DE3 the server is unresponsive although its process is alive
        DE4 the primary's disk is stalled; a failover starts after a timeout, if another node's disk works
        DE5 the disk is full, which does not cause a failover
        DE6 the disk has failed
        DE7 a replica is unresponsive or not streaming
        DE8 a server is writable without the current fencing token
        DE9 a PID file, an open port or pg_isready alone proves nothing
        DE10 a backend crash stops the server, because PostgreSQL's automatic restart is disabled
        DE11 replicas still stream from an unresponsive node; the lease decides
        DE12 a server that keeps refusing new sessions for a reason of its own is restarted; a primary is replaced if that does not help
        SE1 an acknowledgement rule lists nodes, and how many of them have flushed every acknowledged commit
        SE2 a proof must cover every acknowledgement rule that may still apply
        SE3 a candidate first durably stops following the old primary, then reports its WAL position
        SE4 a candidate is proven lossless when its WAL position reaches the bound of all acknowledgement rules
        SE5 only a registered, ready, pledged, healthy data node that is not drained or tagged nofailover is eligible
        SE6 ranking: lossless, server running, logical slots, position, replay, priority, direct stream, not the Raft leader, name
        SE7 synchronous standbys stream directly, and promotable ones are preferred; an unreachable one is removed after a delay
        SE8 a new primary starts with a synchronous set of nodes that can stream from it
        SE9 a change of the synchronous set is settled when enough members have flushed all earlier WAL
        SE10 after a failed promotion the node is fenced and excluded, and the next candidate is tried
        SE11 every failover records its evidence: responses, unresponsive nodes, WAL positions and possible loss
        SE12 data with less WAL than it is known to have had was reverted: it proves nothing and is not promoted automatically
        SE13 a replica whose collations, extensions or files differ from the primary's gets no reads; only an operator promotes it
        SE14 synchronous.site decides whether commits wait for replicas outside or inside the primary's site; others only fill the set up
        SE15 among nodes proven lossless, the primary's site comes first, then sites.ranking; a site in sites.manual needs an operator
        SE16 clones, the replica port and, with sites.cascade, replication prefer a replica of the node's own site
        SE17 what the loss of a site would mean is predicted from the voters, the acknowledgement rules and the candidates outside it
        SE18 the time that a replica needs to replay its WAL is forecast from its backlog and its measured speed
        SE19 a pledged replica fetches the WAL that it lacks from one that would need longer to replay
        SW1 a shutdown waits for exiting sessions and the members' streams, but not for a consumer or the archiver
        SW2 undoing a switchover ends with the old primary writable under its lease
        SW3 a new Raft leader resumes a switchover from the committed phase
        SW4 a switchover continues if the operator disconnects
        SW5 the old primary's end of WAL is the bound, so no pledges are needed
        SW6 a switchover starts immediately or is refused
        SW7 a switchover holds writes only after a short checkpoint, and when its target has replayed nearly all WAL
        AG1 a writable server without the current lease is fenced
        AG2 data with another system identifier is never started
        AG3 data that an interrupted rewind or clone has changed is never started
        AG4 a node with an empty data directory is cloned; if it holds the lease, it releases it
        AG5 the bootstrapping node's data becomes the cluster's data
        AG6 the node to be promoted starts as a standby and is promoted under its lease
        AG7 the primary reconciles settings, slots and synchronous standbys with the cluster state
        AG8 a node compares its data with the primary's history before it follows
        AG9 the new timeline ID is fixed before the promotion
        AG10 without a primary, replicas keep running and a former primary stays stopped
        AG11 a replica whose required WAL is no longer available is re-cloned
        AG12 while paused, a node keeps serving and fencing but takes no other automatic action
        AG13 nothing is started while unkillable server processes remain
        AG14 a server always starts as a standby, except for a restart in place under its lease
        AG15 each node runs one job at a time
        AG16 a clone is written to a new directory, and the old one is moved aside
        AG17 adoption keeps the existing directory layout
        AG18 divergence is determined by lineage and the actual end of WAL
        AG19 a rewind has preconditions, including a checkpoint on the new timeline
        AG20 every data node has a replication slot for every other
        AG21 settings that must not be lower on a replica are raised there first, and lowered on the primary first
        AG22 the replication connection has short timeouts and a unique application_name, and is changed only after a test login
        AG23 service roles have least privilege, and their passwords pass only between members
        AG24 connections between members' servers use TLS once all support it, and require it from then on
        AG25 a replica tagged replicatefrom cascades from that replica while it keeps up, otherwise from the primary
        AG26 the primary's logical slots are copied to every replica, so their consumers continue after a change of primary
        AG27 a major upgrade changes the system identifier in one committed step, and data of the other version is never promoted
        AG28 a primary with unlogged data keeps its fencing token across a clean stop, and starts again in place
        AG29 diverged data that may hold the only copy of something is kept, or replaced only on an operator's command
        PX1 a proxy routes to the committed, serving primary and closes sessions of older fencing tokens
        PX2 without contact with a Raft leader, no new sessions are routed to the primary unless it is local and holds the lease
        PX3 without a primary, new sessions wait a limited time for the next one and are then refused
        PX4 the replica port routes to streaming replicas with low lag
        PX5 the startup packet is validated before a server is chosen
        PX6 proxy errors use PostgreSQL's message format and include a hint
        PX7 the proxy's sessions, buffers and waits are bounded
        PX8 a proxy never connects to itself
        PX9 a local primary's responses are relayed to clients only until the lease deadline
        PX10 the proxy counts sessions, disconnections and waits
        PX11 the proxy grants a client no more than pg_hba.conf grants its own address
        PX12 only a configured load balancer can name the real client, and it must
        PX13 TLS that ends at the proxy is encrypted again to the server, with channel binding on both connections
        PX14 a switchover waits a limited time until no proxy has an open transaction
        PX15 an idle session moves to the new primary only if its new session compares equal, or it ends
        PX16 sessions outlive a restart of the daemon, and the lease deadline still applies to them
        PX17 new sessions wait in a bounded queue for a connection slot, and leave a reserve for rewinds and clones
        PX18 a commit whose wait for the replicas was cancelled is reported as a success only if they have it
        PX19 a logical consumer receives only changes that the synchronous replicas have
        VI1 the virtual IP is held only under a lease
        VI2 the kernel removes the virtual IP unless the daemon renews it
        VI3 the virtual IP is probed before assignment and announced afterwards
        VI4 a node reports every reason why it does not own the virtual IP
        """
}
