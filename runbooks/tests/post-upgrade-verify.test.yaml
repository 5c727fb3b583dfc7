runbook: post-upgrade-verify
cases:
  - name: everything is looked at
    state: builtin:healthy-3
    params: { to: "1.0.0" }
    expect:
      status: succeeded
      exit: 0
      steps: [ consensus, replication, metrics, examine ]
  - name: the primary moves there and back
    state: builtin:healthy-3
    params: { to: "1.0.0", test_switchover: true, target: node2 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node1 }
  - name: a node with another version is found
    state: builtin:healthy-3
    patch: [ { path: "nodes[name=node3].version", set: "0.0.1" } ]
    params: { to: "1.0.0" }
    expect: { status: failed, exit: 3, failed_check: versions, steps: [] }
  - name: the first switch fails and nothing is changed
    state: builtin:healthy-3
    params: { to: "1.0.0", test_switchover: true, target: node2 }
    faults: [ { step: switch-there, error: failed } ]
    expect: { status: failed, exit: 1, failed_step: switch-there }
  - name: the second switch fails; the target stays the primary
    state: builtin:healthy-3
    params: { to: "1.0.0", test_switchover: true, target: node2 }
    faults: [ { step: switch-back, error: failed } ]
    expect:
      status: failed
      exit: 7
      failed_step: switch-back
      final:
        - { path: primary.name, equals: node2 }
  - name: crash between the switches
    state: builtin:healthy-3
    params: { to: "1.0.0", test_switchover: true, target: node2 }
    faults: [ { step: switch-there, crash: after } ]
    resume: true
    expect:
      status: succeeded
      executed_once: [ switch-there ]
      final:
        - { path: primary.name, equals: node1 }
  - name: there and back for real
    on: sandbox
    setup: [ { run: sandbox.load } ]
    params: { to: "1.3.0", test_switchover: true, target: node2 }
    expect:
      status: succeeded
      exit: 0
      final:
        - { path: primary.name, equals: node1 }
