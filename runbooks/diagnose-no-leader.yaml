apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: diagnose-no-leader
  title: Find out why the cluster has no Raft leader
  guide: "#raft-not-electing-leader"
  description: >-
    Read-only; works without a quorum or a daemon. Wait if a majority of the voters is reachable. Use the runbook recover-lost-quorum
    only if the majority is permanently lost.
  risk: read
  scope: offline
  estimated: 20s
steps:
  - { id: examine, run: doctor, with: { categories: [ raft, network, local ] }, on_failure: continue }
  - { id: log-positions, run: raft.status, on_failure: continue }
  - id: advice
    title: Wait, or recover
    # Without a daemon nothing is known about the quorum.
    skip_if: { path: raft.voters, equals: 0 }
    assert:
      that: { path: raft.has_quorum, equals: true }
      message: >-
        No quorum: ${state.raft.voters_reachable} of ${state.raft.voters} voters are reachable, term ${state.raft.term}, commit index
        ${state.raft.commit_index}. Restart the missing nodes if you can; nothing else is needed then. Only if they are
        permanently lost, use the runbook recover-lost-quorum.
    on_failure: continue
