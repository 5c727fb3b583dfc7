/// What configuration, API, metrics, logs and files keep to; the names of tests begin with these ids.
extension RuleTable {
    static let surfaces = """
        K01 a configuration without a version has version 1; a newer one is refused with the version that is known
        K02 a node's name is a DNS label, and names the node everywhere: in Raft, as slot, as host
        K03 the address of a node is required: IPv4, IPv6 or a host name
        K04 the Raft directory has a default, and one daemon at a time uses it
        K05 members talk on port 8300 unless the file says otherwise
        K06 a node bootstraps only without Raft state and if no member is running; a former member only on the operator's request
        K07 the proxy's primary port is 5432
        K08 the proxy's replica port is 5433
        K09 the port of the API is 8080
        K10 the API is bound to loopback; another address needs a token
        K11 the token of the API comes from the file or a file of its own, and is never shown
        K12 the folder of PostgreSQL's programs is absolute
        K13 with a data directory pgbastion starts and stops the server in it
        K14 the connection to PostgreSQL may be written with keywords or as a URI
        K15 unknown and repeated keys are errors with line and column, and all errors are told at once
        Q01 a body is read as JSON whatever its type says
        Q02 a change without fields takes no body, an empty one and an empty object
        Q03 an unknown field is refused by name, malformed JSON with its position
        Q04 the word Bearer counts in any case, and a wrong token is refused on open routes too
        Q05 reads are open unless they are protected; probes always are
        Q06 any node takes any request and forwards it, unless it is told not to
        Q07 a slash at the end means nothing, and HEAD works where GET does
        Q08 an address is taken with a port, without one, as IPv6 and as a name
        Q09 every answer is one JSON document that ends with a newline
        Q10 the same idempotency key gets the first outcome, and nothing is done twice
        H01 a wrong method is 405 with the allowed ones, an unknown route 404
        H02 a missing token is 401, another scheme too, a wrong token 403
        H03 changes and failed authentications are limited per address, before the token is looked at
        H04 comparing a token takes as long wherever it differs
        H05 every answer has a request id: the one that was sent if it is well formed, else a new one
        H06 an error has a sentence, a code and an exit status
        H07 lists are never null, and what is unknown is
        H08 a node without a leader still answers, and says how old its answer is
        H09 requests and connections have limits, and a slow client delays nobody else
        H10 no answer contains a token, a password or a key
        E01 GET /raft/state says who leads and how far this node's log is
        E02 GET /raft/peers lists the members, this one among them
        E03 adding a peer answers when it is a learner; it becomes a voter by itself
        E04 removing a peer is refused for the primary's node, and where a majority would be lost
        E05 GET /raft/directives lists the leader's orders to nodes
        E06 a transfer of leadership answers when another node leads
        E07 GET /health is 200 when the node can serve, else 503 with the reasons
        E08 GET /cluster has the routing table and the servers behind it
        E09 GET /cluster/state is the cluster on one page, and paused is the same on every node
        E10 GET /cluster/replication has lag and slots, also of a replica that is gone
        E11 GET /cluster/health/history has the last checks of PostgreSQL, kept over a restart
        E12 a failover works while paused, and with a live primary or a dead one
        E13 a switchover that fails before its point of no return leaves the old primary serving
        E14 a pause holds on all nodes, and pausing again is success
        E15 a resume holds on all nodes, and resuming again is success
        E16 a reinitialization replaces the data of one node, never of the primary
        E17 the metrics have a port of their own and need no token
        X01 GET /connections counts the sessions of this node's proxy
        X02 a reload applies what it can and names the rest; an invalid file changes nothing
        X03 GET /cluster/progress follows the clone or rewind of this node
        X04 GET /cluster/config has the last check of this node's PostgreSQL
        X05 GET /directives and /members answer as /raft/directives and /raft/peers
        X06 GET /nodes lists the registered nodes
        X07 managed settings of PostgreSQL reach every node; those that run programs are refused
        X08 GET /events sends every change, and something at least every 2 s
        X09 the probes of load balancers mean what they mean with Patroni
        X10 a node is live when its loops move on, and ready when it can serve
        X11 GET /patroni shows the running server as Patroni does
        X12 GET /config and /history answer in Patroni's words
        X13 the members of GET /cluster carry the address of their API
        X14 every operation of the catalogue is served, and the OpenAPI document lists every route
        C01 version is one line, and needs neither configuration nor daemon
        M01 a change of leader shows in the metrics within seconds
        M02 a lost member shows in the metrics within seconds, and so does its return
        M03 failed checks of PostgreSQL are counted
        M04 the lag of a replica that is gone grows with what the primary writes
        M05 slow requests show in the duration of requests
        M06 every name in the shipped rules and the dashboard is exported
        M07 every node has a metrics page, witnesses too
        L01 a change of the primary is logged where it happens, with its reason and who was not chosen
        L02 a failed check is logged with its cause, and repeats are counted
        L03 who becomes leader or ceases to be it says so, with the term
        L04 a wrong token is logged with the address it came from, never the token
        L05 a request id is found in the log of every node that acted
        L06 daemon and guard log as the unit pgbastion
        F01 the configuration file is readable for its owner and its group only
        F02 an installation keeps the program that it replaces
        F03 the Raft directory has its log, its vote and its snapshots, and unfinished ones are never taken
        F04 an archive can be read and checked with the tools of the host
        F05 the backup script and its schedule are installed where the operations guide has them
        F06 the service runs as the owner of PostgreSQL's data
        F07 the ports are 8300, 8080, 9090, 5432 and 5433, and no others
        F08 the image runs without root and has PostgreSQL's programs
        F09 doctor finds a unit of the distribution that would start the same server
        """
}
