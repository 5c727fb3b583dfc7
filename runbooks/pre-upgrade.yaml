apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: pre-upgrade
  title: Check and back up before an upgrade
  guide: [ "#pre-upgrade-checklist", "#version-compatibility" ]
  description: >-
    With binary, the new program is asked whether it supports this cluster's configuration, state and protocol. Without it, only the
    cluster and the version numbers are checked. One backup is enough, because it holds the state of the whole cluster.
  risk: reversible
  estimated: 30s
parameters:
  - { name: to, type: version, required: true, prompt: Version to install }
  - { name: binary, type: path, prompt: Absolute path of the new .deb or program on this machine }
  - { name: sha256, type: string, prompt: Expected SHA-256 of that file }
timeout: 15m
preconditions:
  - { id: quorum, check: cluster.has_quorum, hint: "Use the runbook recover-lost-quorum." }
  - id: binary-given
    that: { value: "${params.binary}", exists: true }
    level: warn
    message: "compatibility with ${params.to} is judged by version number only"
    hint: "Pass -p binary=PATH to check the new program itself."
steps:
  - { id: check, run: upgrade-check, when: { value: "${params.binary}", exists: false } }
  - id: check-binary
    run: upgrade-check
    with: { to: "${params.to}", binary: "${params.binary}", sha256: "${params.sha256}" }
    when: { value: "${params.binary}", exists: true }
    expect:
      value: "${steps.check-binary.checks}"
      none:
        result: { equals: fail }
        id: { in: [ upgrade.step, upgrade.config_version, upgrade.state_schema, upgrade.protocol, upgrade.postgres_version ] }
  - { id: backup, run: backup.create, with: { series: pre-upgrade }, undo: none }
  # On a workstation without --ssh, a node has made the backup and has verified it there.
  - { id: verify, run: backup.verify, with: { archive: [ "${steps.backup.id}" ], level: full }, when: { value: "${run.local_node}", exists: true } }
postconditions:
  - { id: ready, check: upgrade.ready, with: { to: "${params.to}" }, hint: "Run `pgbastion upgrade-check`." }
  - { id: backup-fresh, check: backup.fresh, with: { max_age: 1h } }
