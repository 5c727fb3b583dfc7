apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: diagnose-sites
  title: Find out whether the cluster survives the loss of a site
  guide: "#health-check-failures"
  description: >-
    Read-only. Fails with status 3 if losing a site would cost the quorum, acknowledged commits, or writes until an operator acts. In CI:
    `pgbastion runbook plan diagnose-sites --state FILE`.
  risk: read
  estimated: 10s
parameters:
  - { name: site, type: string, prompt: "The site that would be lost (default: each in turn)" }
preconditions:
  - id: placed
    that: { path: "nodes[*]", every: { site: { exists: true } } }
    message: "not every node has a site"
    hint: "Set node.site on every node, then `pgbastion config reload`."
  - id: survived
    that:
      all:
        - { check: site.keeps_quorum, with: { site: "${params.site}" } }
        - { check: site.keeps_commits, with: { site: "${params.site}" } }
        - { check: site.keeps_writes, with: { site: "${params.site}" } }
    hint: "`pgbastion status` says for each site what its loss would mean, and what to change."
steps:
  - { id: forecast, title: What the loss of each site would mean, run: status }
