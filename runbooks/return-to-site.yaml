apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: return-to-site
  title: Put an evacuated site back into service
  guide: "#graceful-switchover"
  description: >-
    Start the site's machines first. Waits until they have caught up, undrains all of them, and with switch_back moves the primary there.
  risk: disruptive
  estimated: 2m
parameters:
  - { name: site, type: string, required: true, prompt: Site that returns }
  - { name: switch_back, type: boolean, default: false, prompt: Move the primary to that site }
timeout: 13h
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Start the machines of the site; see `pgbastion peers`." }
  - { id: known, check: site.exists, with: { site: "${params.site}" }, hint: "`pgbastion status` shows the sites." }
steps:
  - id: nodes
    for_each:
      in: { nodes: { site: { equals: "${params.site}" } } }
      order: [ { by: name } ]
    steps:
      - id: back
        wait:
          until:
            all:
              - { check: node.healthy, with: { node: "${node.name}" } }
              - any:
                  - { path: "nodes[name=${node.name}].role", in: [ primary, witness ] }
                  - { path: "nodes[name=${node.name}].tags.nostream", equals: true }
                  - { check: replica.caught_up, with: { node: "${node.name}" } }
          timeout: 12h
          stable_for: 2s
      - id: undrain
        run: node.undrain
        with: { node: "${node.name}" }
        when: { path: "nodes[name=${node.name}].drained", equals: true }
        undo: none
  - id: redundant
    title: Commits wait for the replicas that are configured
    wait: { until: { check: synchronous.not_degraded }, timeout: 10m, stable_for: 2s }
  - id: switch
    run: switchover
    with: { site: "${params.site}" }
    when: { value: "${params.switch_back}", equals: true }
    timeout: 5m
    point_of_no_return: true
  - id: follows
    when: { value: "${params.switch_back}", equals: true }
    wait: { until: { all: [ { check: cluster.healthy }, { check: synchronous.not_degraded } ] }, timeout: 10m, stable_for: 2s }
postconditions:
  - id: in-service
    that: { path: "nodes[*]", none: { drained: { equals: true }, site: { equals: "${params.site}" } } }
    message: "a node of ${params.site} is still drained"
  - id: primary-back
    that: { any: [ { value: "${params.switch_back}", equals: false }, { path: primary.site, equals: "${params.site}" } ] }
    message: "the primary is not in ${params.site}"
  - { id: healthy-after, check: cluster.healthy, level: warn, hint: "Run `pgbastion doctor`." }
