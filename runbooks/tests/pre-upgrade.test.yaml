runbook: pre-upgrade
cases:
  - name: checked and backed up
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    expect:
      status: succeeded
      exit: 0
      steps: [ check, backup, verify ]
      final:
        - { path: backup.age_seconds, lt: 1h }
  - name: the new binary is checked before the backup
    state: builtin:healthy-3
    params: { to: "1.1.0", binary: /opt/new/pgbastion }
    expect: { status: succeeded, steps: [ check-binary, backup, verify ] }
  - name: without a quorum nothing runs
    state: builtin:healthy-3
    patch: [ { path: raft.has_quorum, set: false } ]
    params: { to: "1.1.0" }
    expect: { status: failed, exit: 3, failed_check: quorum, steps: [] }
  - name: the archive fails and nothing is changed
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    faults: [ { step: backup, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: backup }
  - name: crash after the archive, one archive is made
    state: builtin:healthy-3
    params: { to: "1.1.0" }
    faults: [ { step: backup, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ backup ]
  - name: checked and backed up for real
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { to: "1.3.0" }
    expect: { status: succeeded, exit: 0 }
