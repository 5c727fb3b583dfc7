apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: evacuate-site
  title: Move the primary, the sessions and the Raft leader out of a site
  guide: "#graceful-switchover"
  description: >-
    For planned work on a whole site. Afterwards its machines can be switched off; until then they vote and replicate, but get no sessions
    and are not promoted. The runbook return-to-site reverses it.
  risk: disruptive
  estimated: 2m
parameters:
  - { name: site, type: string, required: true, prompt: Site to evacuate }
  - { name: to, type: string, prompt: "Site for the primary, if it is in the evacuated one" }
timeout: 1h
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "If the site is already lost with the majority, use the runbook recover-lost-site." }
  - { id: idle, check: no_operation_in_progress, recheck: false, hint: "See `pgbastion ops`." }
  - id: placed
    that: { path: "nodes[*]", every: { site: { exists: true } } }
    message: "not every node has a site"
    hint: "Set node.site on every node, then `pgbastion config reload`."
  - id: destination
    that:
      any:
        - { path: primary.site, not_equals: "${params.site}" }
        - all:
            - { value: "${params.to}", exists: true }
            - { value: "${params.to}", not_equals: "${params.site}" }
            - { path: "nodes[role=replica]", some: { site: { equals: "${params.to}" }, promotable: { equals: true } } }
    recheck: false
    message: "the primary is in ${params.site}, and the parameter `to` names no other site with a replica that can take over"
    hint: "Pass `-p to=SITE`; `pgbastion status` shows the sites."
  - id: keeps-quorum
    check: site.keeps_quorum
    with: { site: "${params.site}" }
    recheck: false
    hint: "The other sites need a majority of the voters. Bring their nodes back, or add a witness there."
  # A switchover needs no automatic failover, and only the strict mode blocks commits.
  - id: keeps-writes
    that:
      any:
        - { check: site.keeps_writes, with: { site: "${params.site}" } }
        - all: [ { path: primary.site, equals: "${params.site}" }, { path: synchronous.mode, not_equals: strict } ]
    recheck: false
    message: "without ${params.site} the cluster would not accept writes"
    hint: "`pgbastion status` says why. In the strict mode, add a replica in another site, or change synchronous.mode to quorum."
steps:
  - id: switch
    run: switchover
    with: { site: "${params.to}" }
    skip_if: { path: primary.site, not_equals: "${params.site}" }
    timeout: 5m
    point_of_no_return: true
  - id: serves
    wait:
      until:
        all:
          - { path: primary.site, not_equals: "${params.site}" }
          - { check: primary.writable }
          - { check: no_operation_in_progress }
      timeout: 5m
      stable_for: 2s
  - id: nodes
    for_each:
      in: { nodes: { site: { equals: "${params.site}" }, role: { not_equals: witness } } }
      order: [ { by: name } ]
    steps:
      - { id: drain, run: node.drain, with: { node: "${node.name}" }, timeout: 2m }
  - id: voters
    title: Move the Raft leader out, to a witness if there is one
    for_each:
      in: { nodes: { site: { not_equals: "${params.site}" }, healthy: { equals: true }, raft.suffrage: { equals: voter } } }
      order: [ { by: role, last: true }, { by: name } ]
    steps:
      - id: hand-over
        run: raft.transfer
        with: { node: "${node.name}" }
        when: { path: "nodes[*]", some: { name: { equals: "${state.raft.leader}" }, site: { equals: "${params.site}" } } }
        retry: { attempts: 3, delay: 2s, on: [ unavailable, conflict ] }
        undo: none
  - id: dispensable
    title: The cluster can do without the site
    wait:
      until:
        all:
          - { check: site.keeps_quorum, with: { site: "${params.site}" } }
          - { check: site.keeps_commits, with: { site: "${params.site}" } }
          - { check: site.keeps_writes, with: { site: "${params.site}" } }
          - { path: "nodes[*]", some: { name: { equals: "${state.raft.leader}" }, site: { not_equals: "${params.site}" } } }
      timeout: 5m
      stable_for: 2s
postconditions:
  - { id: primary-outside, that: { path: primary.site, not_equals: "${params.site}" } }
  - id: all-drained
    that: { path: "nodes[*]", none: { site: { equals: "${params.site}" }, role: { not_equals: witness }, drained: { equals: false } } }
    message: "a node of ${params.site} is not drained"
