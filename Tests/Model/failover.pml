/* The lease, suspension, pledges and promotion of docs/protocol.md. README.md lists what is abstracted away.
 * Each d_step is one event. Only `clock` ever waits for one, so a node or link that is slow, cut off or dead just takes no step. */

#define NODES    3
#define FENCE_AT 2  /* LE4: ticks from a request until the guard acts; it has the rest of that tick to stop the server */
#define EXPIRY   3  /* LE8: ticks from an acceptance until the Raft leader may assign another primary */

/* Defined by check.sh:
 *   TOKENS    one more than the number of failovers, at most 3. The last primary is promoted, and writes nothing.
 *   MESSAGES  how many lease requests and grants can be in flight
 *   TIMED     if 0, clocks are arbitrary: any token may be granted, and the next one assigned, at any time
 *   WITH_WAL  if 0, there are no commits and pledges: any node may be assigned
 *   BUG       the bug to plant
 *   CHECK     the property to assert, or the situation to look for */
mtype = { NONE, RESUME_WITHOUT_GRANT, RESUME_ON_HIGHER_TOKEN, RELEASE_WHILE_SUSPENDED, SIGCONT_BEFORE_KILL, GRANT_TIMED_FROM_ARRIVAL,
          GRANT_WITHOUT_ROUND, NEW_LEADER_DOES_NOT_WAIT, TOO_FEW_PLEDGES, PLEDGE_WHILE_SUSPENDED, PLEDGE_NOT_PERSISTED };
mtype = { ALL, PR1, PR2, LE15, RESUME, RESUME_AFTER_END, LATE_GRANT, FAILOVER_WHILE_SUSPENDED, SECOND_FAILOVER };
mtype = { ASSIGNED, SERVING, ENDED, STANDBY, RUNNING, SUSPENDED, REQUESTED, ACCEPTED, GRANTED };
#define BIT(i)    (1 << (i))
#define FULL_WAIT (TIMED && token < TOKENS -> EXPIRY : 0)  /* nobody waits for the last token */

/* The committed state. Node 0 starts as the primary with token 1. */
byte  token = 1;
mtype phase = SERVING;
byte  holder[4];                               /* by token */
byte  members[4] = { 0, 6, 0, 0 };             /* SE1: by token, BIT(node) for each one in its rule ANY 1 (...) */
byte  served = 1;                              /* the last token that served */

/* What only the current Raft leader knows. */
byte wait = FULL_WAIT;                         /* LE8: ticks until the ground `expired` */
bool released;
byte answered, position[NODES];                /* SE3: the nodes that pledged, and what they reported */
byte deposed;                                  /* the token that a former Raft leader still takes for current */

/* The nodes. A WAL is a set of commits: the primary of token t writes one, BIT(t). */
mtype server[NODES] = { RUNNING, STANDBY, STANDBY };  /* STANDBY includes a stopped server; only RUNNING can commit */
byte  armed[NODES] = { 1, 0, 0 };              /* the guard's token */
byte  left[NODES] = { FENCE_AT, 0, 0 };        /* ticks until the guard acts */
byte  fenced[NODES];                           /* GU4: the highest fenced token */
byte  pledged[NODES];                          /* SE3: follows no primary up to this token */
byte  wal[NODES];
byte  timeline[4];                             /* by token, the WAL of its primary */
byte  acknowledged;                            /* the commits that clients were told of */

typedef Message { mtype stage; byte lease; byte age };  /* age: ticks since the request was sent (LE2) */
Message net[MESSAGES];

#define FENCING(n) (fenced[n] >= armed[n])
#define RUNS(n)    (server[n] == RUNNING)
inline reached(situation, condition) { assert(CHECK != situation || !(condition)) }

#define n          _pid
#define say(event) printf(event, n, armed[n])

inline stream(t) {  /* AG8, AG19: rewinds if needed. WAL that was sent may arrive after its primary has stopped. */
  d_step { WITH_WAL && server[n] == STANDBY && members[t] && holder[t] != n && pledged[n] < t ->
           wal[n] = timeline[t]; pledged[n] = t - 1; printf("node %d streams the WAL of token %d\n", n, t) }
}

active [NODES] proctype node() {
end: do
  /* The guard. */
  :: d_step { RUNS(n) && !FENCING(n) && (left[n] == 0 || !TIMED) ->  /* LE13 */
              server[n] = SUSPENDED; say("node %d suspends token %d\n") }
  :: d_step { BUG == RESUME_WITHOUT_GRANT && server[n] == SUSPENDED && !FENCING(n) ->
              server[n] = RUNNING; say("node %d resumes token %d\n") }
  :: d_step { !FENCING(n) ->  /* GU1, LE15: at any time, which covers orders, timeouts and an unconfirmed suspension */
              fenced[n] = armed[n]; left[n] = 0; say("node %d starts to fence token %d\n");
              if :: BUG == SIGCONT_BEFORE_KILL && server[n] == SUSPENDED -> server[n] = RUNNING; say("node %d resumes token %d\n")
                 :: else fi }
  :: d_step { FENCING(n) && server[n] != STANDBY -> server[n] = STANDBY; say("node %d has no process of token %d left\n") }  /* LE11 */
  :: d_step { TIMED && armed[n] == token && token < TOKENS && !released &&  /* LE10, and the ground `sameNode` after a crash */
              (FENCING(n) && server[n] == STANDBY || BUG == RELEASE_WHILE_SUSPENDED && server[n] == SUSPENDED) ->
              released = true; say("node %d releases token %d\n") }
  :: d_step { server[n] == STANDBY && !FENCING(n) && left[n] > 0 ->  /* AG6 */
              server[n] = RUNNING; timeline[armed[n]] = wal[n]; say("node %d is promoted under token %d\n") }
  /* PostgreSQL. */
  :: d_step { WITH_WAL && RUNS(n) && armed[n] < TOKENS && !(wal[n] & BIT(armed[n])) ->
              wal[n] = wal[n] | BIT(armed[n]); timeline[armed[n]] = wal[n]; say("node %d writes the commit of token %d\n") }
#define CONFIRMS(m) (members[armed[n]] & BIT(m) && wal[m] & BIT(armed[n]))
  :: d_step { RUNS(n) && (CONFIRMS(0) || CONFIRMS(1) || CONFIRMS(2)) ->  /* SE1 */
              acknowledged = acknowledged | BIT(armed[n]); say("node %d acknowledges the commit of token %d\n") }
  :: stream(1)
  :: stream(2)
  /* The agent. SE3 */
  :: d_step { WITH_WAL && phase == ENDED && (server[n] == STANDBY || BUG == PLEDGE_WHILE_SUSPENDED && server[n] == SUSPENDED) ->
              pledged[n] = token; position[n] = wal[n]; answered = answered | BIT(n); printf("node %d pledges\n", n) }
  /* The machine. LE5, AG14: it returns as a standby, with what it had flushed. */
  :: d_step { server[n] = STANDBY; fenced[n] = armed[n]; left[n] = 0; printf("node %d crashes\n", n);
              if :: BUG == PLEDGE_NOT_PERSISTED -> pledged[n] = served - 1 :: else fi }
  od
}
#undef n

#define M       net[_pid - NODES]
#define TO      holder[M.lease]
#define CURRENT (M.lease == token && phase != ENDED)
#define GOOD    (BUG == GRANT_TIMED_FROM_ARRIVAL -> FENCE_AT : FENCE_AT - M.age)  /* LE3: the ticks that a grant is still good for */

inline request(t) {  /* a node that has not heard of a failover keeps asking for its old token */
  d_step { !M.stage && t <= token && t > fenced[holder[t]] ->
           M.stage = (TIMED -> REQUESTED : GRANTED); M.lease = t; printf("token %d is requested\n", t) }
}

active [MESSAGES] proctype message() {
end: do
  :: request(1)
  :: request(2)
  :: request(3)
  :: d_step { M.stage == REQUESTED && CURRENT -> M.stage = ACCEPTED; wait = FULL_WAIT; printf("token %d is accepted\n", M.lease) } /* LE6 */
  :: d_step { M.stage == ACCEPTED && CURRENT || BUG == GRANT_WITHOUT_ROUND && M.stage == REQUESTED && M.lease == deposed ->  /* LE7 */
              M.stage = GRANTED; printf("token %d is granted\n", M.lease) }
  :: d_step { M.stage == GRANTED && M.lease > fenced[TO] && M.lease >= armed[TO] ->  /* GU4; the grant stays, and may arrive again */
              printf("node %d receives a grant for token %d, requested %d ticks ago\n", TO, M.lease, M.age);
              if
              :: GOOD == 0 -> reached(LATE_GRANT, server[TO] == SUSPENDED && M.lease < token)
              :: GOOD > 0 && M.lease > armed[TO] && server[TO] != STANDBY && BUG != RESUME_ON_HIGHER_TOKEN ->  /* LE15 */
                 fenced[TO] = armed[TO]; left[TO] = 0
              :: else ->
                 left[TO] = (GOOD > left[TO] -> GOOD : left[TO]);
                 if
                 :: server[TO] == STANDBY -> armed[TO] = M.lease
                 :: server[TO] == SUSPENDED ->  /* LE14 */
                    server[TO] = RUNNING; printf("node %d resumes token %d\n", TO, armed[TO]);
                    reached(RESUME, phase == SERVING); reached(RESUME_AFTER_END, phase == ENDED)
                 :: else
                 fi
              fi }
  :: d_step { M.stage -> printf("a message for token %d is dropped\n", M.lease); M.stage = 0; M.lease = 0; M.age = 0 }
  od
}

/* SE4 with k = 1: a rule is covered by its primary or a later one, by all of its members, or by a later fork.
 * Positions count within the lineage (AG18), where a longer WAL is a larger number. */
#define AT(n)           (position[n] & timeline[served])
#define HAS(c, n)       (answered & BIT(n) && AT(c) >= AT(n))
#define HEARD(c, t, n)  (!(members[t] & BIT(n)) || HAS(c, n) || BUG == TOO_FEW_PLEDGES && !(answered & BIT(n)))
#define BY_LATER(c, t)  (t < served && (HAS(c, holder[served]) || AT(c) >= (timeline[served] & ~BIT(served))))
#define COVERED(c, t)   (HAS(c, holder[t]) || HEARD(c, t, 0) && HEARD(c, t, 1) && HEARD(c, t, 2) || BY_LATER(c, t))

inline forget() { released = false; answered = 0; position[0] = 0; position[1] = 0; position[2] = 0 }

inline assign(c) {
  d_step { phase == ENDED && (token > 1 || c != 2) &&  /* nodes 1 and 2 are alike until the first failover */
           (released || wait == 0) &&  /* LE8; the new token needs no wait until it is requested */
           (answered & BIT(c) && COVERED(c, 1) && COVERED(c, 2) || !WITH_WAL) ->  /* SE2, SE5, D19 */
           token++; holder[token] = c; phase = ASSIGNED; wait = 0; forget(); printf("token %d is assigned to node %d\n", token, c) }
}

inline enlist(n) {  /* SE8, D17: a node is in the committed rule before it confirms a commit */
  d_step { WITH_WAL && phase == SERVING && holder[token] != n ->
           members[token] = members[token] | BIT(n); printf("node %d joins the rule of token %d\n", n, token) }
}

active proctype leader() {
  byte i;
end: do
  :: d_step { phase != ENDED && token < TOKENS ->  /* at any time, which covers DE1 to DE11 and the operator */
              phase = ENDED; printf("a failover ends token %d\n", token) }
  :: assign(0)
  :: assign(1)
  :: assign(2)
  :: d_step { phase == ASSIGNED && token < TOKENS && armed[holder[token]] == token && server[holder[token]] != STANDBY ->  /* D32 */
              phase = SERVING; served = token; printf("token %d serves\n", token) }
  :: enlist(0)
  :: enlist(1)
  :: enlist(2)
  :: d_step { printf("a new Raft leader is elected\n");  /* RA5, RA7, LE9: the old one completes no more rounds; its grants still travel */
              wait = (BUG == NEW_LEADER_DOES_NOT_WAIT -> 0 : FULL_WAIT); forget();
              deposed = (BUG == GRANT_WITHOUT_ROUND && phase != ENDED -> token : deposed);
              for (i : 0 .. MESSAGES - 1) { net[i].stage = (net[i].stage == ACCEPTED -> REQUESTED : net[i].stage) }; i = 0 }
  od
}

/* AS1, AS2: time passes for all alike, and not while a guard is due to stop its server. */
#define DUE(n) (RUNS(n) && left[n] == 0)
active proctype clock() {
  byte i;
end: do
  :: d_step { TIMED && !DUE(0) && !DUE(1) && !DUE(2) -> printf("tick\n"); wait = wait - (wait > 0);
              for (i : 0 .. NODES - 1) { left[i] = left[i] - (left[i] > 0) };
              for (i : 0 .. MESSAGES - 1) { net[i].age = net[i].age + (net[i].stage && net[i].age < FENCE_AT) }; i = 0 }
  od
}

#define SUPERSEDED(n, state) (server[n] == state && armed[n] < token)
inline holds(property, condition) {
  if :: (CHECK == ALL || CHECK == property) && !(condition) -> printf("%e is violated\n", property); assert(false) :: else fi
}

active proctype properties() {
end: do
  :: d_step { holds(PR1, RUNS(0) + RUNS(1) + RUNS(2) <= 1);
              holds(PR2, phase == ENDED || (acknowledged & ~wal[holder[token]]) == 0);
              holds(LE15, !SUPERSEDED(0, RUNNING) && !SUPERSEDED(1, RUNNING) && !SUPERSEDED(2, RUNNING));
              reached(FAILOVER_WHILE_SUSPENDED, SUPERSEDED(0, SUSPENDED) && RUNS(1) && acknowledged);
              reached(SECOND_FAILOVER, holder[2] == 1 && RUNS(2) && acknowledged == (BIT(1) | BIT(2))) }
  od
}
