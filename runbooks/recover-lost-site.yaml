apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: recover-lost-site
  title: Recover from the loss of the site that had the majority
  guide: "#scenario-lost-quorum-majority-of-nodes-down"
  description: >-
    Run it on a surviving node while its daemon still runs, because only the daemon knows the sites. It checks the list of survivors, says
    what may be lost, and continues as recover-lost-quorum. If the site can come back, wait for it. If it is only cut off, it still accepts
    writes: switch it off first.
  risk: destructive
  scope: offline
  estimated: 30m
parameters:
  - { name: site, type: string, required: true, prompt: Site that is lost }
  - { name: nodes, type: nodes, required: true, prompt: Surviving nodes }
  - { name: plans, type: path, prompt: "Recovery reports of the other survivors (`pgbastion raft recover -o json`, saved there)" }
vars:
  here: "${state.local.node}"
timeout: 2d
preconditions:
  - id: quorum-lost
    check: quorum.lost
    recheck: false
    hint: "A majority answers: nothing needs to be recovered. If there is no primary, see `pgbastion explain`."
  - id: known
    that: { any: [ { check: service.stopped }, { check: site.exists, with: { site: "${params.site}" } } ] }
    recheck: false
    message: "this node knows no site ${params.site}"
    hint: "`pgbastion status` shows the sites. The runbook recover-lost-quorum needs none."
  - id: outside
    that:
      any:
        - { check: service.stopped }
        - { path: "nodes[*]", none: { name: { in: "${params.nodes}" }, site: { equals: "${params.site}" } } }
    recheck: false
    message: "a listed survivor is in ${params.site}"
    hint: "If a part of the site has survived, use the runbook recover-lost-quorum."
  - id: complete
    that:
      any:
        - { check: service.stopped }
        - path: "nodes[*]"
          none: { name: { not_in: "${params.nodes}" }, site: { not_equals: "${params.site}" }, role: { not_equals: witness } }
    recheck: false
    overridable: true
    message: "a node outside ${params.site} is not listed, and may be the only one with the last commits"
    hint: "List every node that can be started. One that joins later is rewound."
  - id: commits
    that:
      all:
        - { path: site_policy.synchronous, equals: remote }
        - { path: synchronous.mode, in: [ quorum, strict ] }
        - { path: "nodes[*]", none: { name: { in: "${state.synchronous.members}" }, site: { equals: "${params.site}" } } }
    level: warn
    recheck: false
    message: "commits are not known to have waited for a replica outside ${params.site}: the last acknowledged ones may be lost"
    hint: "Keep the disks of the lost site, if they can be read later."
steps:
  - id: approve-site
    confirm:
      type: "${params.site}"
      message: >-
        Every machine of ${params.site} must be off, and stay off until it is reset; otherwise there will be two primaries. Commits that
        reached no survivor are lost. None of them was acknowledged, unless ${params.site} went on alone after it had lost contact,
        or commits were configured not to wait for another site. The survivors cannot know whether it did.
  - id: stop-here
    when: { path: local.daemon_running, equals: true }
    manual:
      instructions: "On ${vars.here}: `systemctl stop pgbastion`."
      remote: [ { run: machine.stop, with: { node: "${vars.here}" } } ]
      done_when: { check: service.stopped }
      simulate: [ { path: local.daemon_running, set: false } ]
    undo: { run: machine.start, with: { node: "${vars.here}" } }
  - id: recovery
    title: Continue as after a loss of quorum
    call: { runbook: recover-lost-quorum, params: { nodes: "${params.nodes}", plans: "${params.plans}" } }
postconditions:
  - { id: one-primary, check: one_primary }
  - id: lost-members
    that: { path: "nodes[*]", every: { name: { in: "${params.nodes}" } } }
    level: warn
    message: "the lost nodes are still members"
    hint: "Replace each with the runbook rejoin-node, or remove it: `pgbastion peer remove NODE`."
