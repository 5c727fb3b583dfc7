runbook: maintenance-window
cases:
  - name: nobody is promoted during the work, and somebody may be afterwards
    state: builtin:healthy-3
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    expect:
      status: succeeded
      exit: 0
      steps: [ pause, work, look, resume, recovered ]
      final:
        - { path: paused.active, equals: false }
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: a running operation blocks
    state: builtin:healthy-3
    patch:
      - { path: operations.active, append: { id: op-1, name: switchover, by: ops, started_at: "2026-02-17T02:00:00Z" } }
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    expect: { status: failed, exit: 3, failed_check: idle, steps: [] }
  - name: pausing fails and nothing is changed
    state: builtin:healthy-3
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    faults: [ { step: pause, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: pause }
  - name: the last step fails; the pause ends all the same
    state: builtin:healthy-3
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    faults: [ { step: resume, error: failed } ]
    expect:
      status: failed
      exit: 1
      failed_step: resume
      always_ran: [ resume-always ]
      final:
        - { path: paused.active, equals: false }
  - name: the doctor fails; the pause ends all the same
    state: builtin:healthy-3
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    faults: [ { step: look, error: failed } ]
    expect:
      status: failed
      exit: 1
      failed_step: look
      always_ran: [ resume-always ]
      final:
        - { path: paused.active, equals: false }
  - name: crash after the pause, resume goes on with the work
    state: builtin:healthy-3
    params: { duration: 1h, reason: "new switch" }
    answers: { work: done }
    faults: [ { step: pause, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ pause, resume ]
      final:
        - { path: paused.active, equals: false }
  - name: the daemon of the primary restarts in the window
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { duration: 1h, reason: "new switch" }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: paused.active, equals: false }
        - { path: primary.name, equals: node1 }
