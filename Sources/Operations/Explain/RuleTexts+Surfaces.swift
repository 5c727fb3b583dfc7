/// What configuration, API, metrics, logs and files keep to; the names of tests begin with these ids.
extension RuleTable {
    static let surfaces = """
        K01 the configuration version defaults to 1; a newer one is rejected, naming the supported version
        K02 a node's name is used everywhere: in Raft, as host name and, in lower case with underscores, as slot name
        K03 a node's address is required: IPv4, IPv6 or a host name
        K04 the Raft directory has a default, and only one daemon can use it at a time
        K05 the Raft port defaults to 8300
        K06 a node bootstraps only without Raft state and if no member is running; a former member only on the operator's request
        K07 the proxy's primary port is 5432
        K08 the proxy's replica port is 5433
        K09 the API port is 8080
        K10 the API listens on loopback; on any other address an API token requires TLS
        K11 the API token comes from the configuration or a separate file, and is never shown
        K12 the directory of PostgreSQL's binaries is an absolute path
        K13 if a data directory is configured, pgbastion starts and stops its server
        K14 the PostgreSQL connection string may be in keyword/value or URI format
        K15 unknown and duplicate keys are errors with line and column, and all errors are reported together
        Q01 a request body is parsed as JSON regardless of its Content-Type
        Q02 a change request without fields accepts no body, an empty body or an empty object
        Q03 an unknown field is rejected by name, and malformed JSON with its position
        Q04 the word Bearer is case-insensitive, and a wrong API token is rejected even on open routes
        Q05 reads need an API token, except a few on loopback unless they are protected; probes never do
        Q06 any node accepts any request and forwards it, unless told not to
        Q07 a trailing slash is ignored, and HEAD works wherever GET does
        Q08 an address may be given with or without a port, as IPv6 or as a host name
        Q09 every response is one JSON document that ends with a newline
        Q10 a repeated idempotency key returns the first result, and nothing is executed twice
        H01 a wrong method returns 405 with the allowed methods, an unknown route 404
        H02 a missing API token or a scheme other than Bearer and Basic returns 401, a wrong API token 403
        H03 changes and failed authentications are rate-limited per address, before the API token is checked
        H04 API tokens are compared in constant time
        H05 every response has a request id: the client's if it is well formed, otherwise a new one
        H06 an error has a message, a code and an exit status
        H07 lists are never null; unknown values are null
        H08 a node without a Raft leader still responds, and reports the age of its data
        H09 requests and connections are limited, and a slow client does not delay others
        H10 no response contains an API token, a password or a key
        E01 GET /raft/state reports the Raft leader and this node's log position
        E02 GET /raft/peers lists the members, including this one
        E03 adding a peer returns once it is a learner; it becomes a voter automatically
        E04 removing a peer is refused for the primary's node, or if quorum would be lost
        E05 GET /raft/directives lists the Raft leader's directives to nodes
        E06 a leadership transfer returns once another node is the Raft leader
        E07 GET /health returns 200 if the node can serve, otherwise 503 with the reasons
        E08 GET /cluster returns the routing table and its servers
        E09 GET /cluster/state summarizes the cluster, and paused is the same on every node
        E10 GET /cluster/replication returns lag and slots, even for a disconnected replica
        E11 GET /cluster/health/history returns recent PostgreSQL health checks, which survive a restart
        E12 a failover works while paused, whether the primary is up or down
        E13 a switchover that fails before its point of no return leaves the old primary serving
        E14 a pause applies to all nodes and is idempotent
        E15 a resume applies to all nodes and is idempotent
        E16 a re-clone replaces one node's data, never the primary's
        E17 metrics have their own port and need no API token
        X01 GET /connections counts the sessions of this node's proxy
        X02 a reload applies what it can and reports the rest; an invalid file changes nothing
        X03 GET /cluster/progress reports the progress of this node's clone or rewind
        X04 GET /cluster/config returns the last check of this node's PostgreSQL
        X05 GET /directives and /members are aliases of /raft/directives and /raft/peers
        X06 GET /nodes lists the registered nodes
        X07 managed PostgreSQL settings reach every node; those that run programs are rejected
        X08 GET /events streams every change, and sends data at least every 2 s
        X09 load balancer probes have the same meaning as in Patroni
        X10 a node is live while its loops make progress, and ready when it can serve
        X11 GET /patroni shows the running server as Patroni does
        X12 GET /config and /history respond in Patroni's format
        X13 each member in GET /cluster includes its API address
        X14 every operation of the catalogue is served, and the OpenAPI document lists every route
        C01 version is one line, and needs neither configuration nor daemon
        M01 a change of Raft leader appears in the metrics within seconds
        M02 the loss of a member appears in the metrics within seconds, as does its return
        M03 failed PostgreSQL health checks are counted
        M04 a disconnected replica's lag grows as the primary writes
        M05 slow requests appear in the request duration metric
        M06 every metric used in the shipped alert rules and dashboard is exported
        M07 every node serves metrics, including witnesses
        L01 a change of primary is logged where it happens, with its reason and the rejected candidates
        L02 a failed check is logged with its cause, and repeats are counted
        L03 a node logs when it gains or loses Raft leadership, with the term
        L04 a wrong API token is logged with its source address, never its value
        L05 a request id appears in the log of every node that acted on the request
        L06 the daemon and the guard log under the unit pgbastion
        F01 the configuration file is readable only by its owner and group
        F02 an installation keeps the binary that it replaces
        F03 the Raft directory contains the log, the vote and snapshots; incomplete snapshots are never used
        F04 a backup can be read and verified with standard tools
        F05 the backup script and its schedule are installed at the paths in the operations guide
        F06 the service runs as the owner of PostgreSQL's data directory
        F07 the ports are 8300, 8080, 9090, 5432 and 5433, and no others
        F08 the container image runs without root and includes PostgreSQL's binaries
        F09 doctor detects a distribution's systemd unit that would start the same server
        """
}
