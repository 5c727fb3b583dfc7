apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: create-cluster
  title: Create a cluster on empty machines, with access rules and tested backups
  guide: "#cluster-bootstrap"
  description: >-
    Run it with --ssh from any machine that reaches the nodes by their names. It installs the package, PostgreSQL and pgBackRest,
    starts the cluster, admits the application through TLS, schedules backups of data and cluster state, tests a restore, and saves a
    context and the recovery kit here. Repeat it after a failure or with more nodes: it keeps what exists.
  risk: disruptive
  scope: offline
  estimated: 5m
parameters:
  - { name: nodes, type: nodes, required: true, prompt: "Names of the nodes; the first becomes the primary" }
  - { name: package, type: path, required: true, prompt: Path of the .deb on this machine }
  - { name: application, type: string, required: true, prompt: "Name of the application's role and database" }
  - { name: clients, type: string, required: true, prompt: "Network from which it connects, such as 10.0.2.0/24" }
  - { name: repository, type: string, required: true, prompt: "For the data: shared directory, USER@HOST:/PATH or s3://BUCKET/PATH" }
  - { name: copy_to, type: string, required: true, prompt: Off-site location for the backups of the cluster state }
  - { name: kit, type: string, prompt: "For the recovery kit, if not this machine: [USER@]HOST:PATH or a volume of the first node" }
  - { name: name, type: node, default: main, prompt: Name of the cluster and of its context }
  - { name: address, type: address, prompt: "Address of the first node, if it has several" }
  - { name: sha256, type: string, prompt: Expected SHA-256 of the package }
local_node: "${params.nodes}"
vars:
  first: "${state.local.node}"
# A lock on the cluster would keep the other nodes from joining.
lock: "node:${state.local.node}"
timeout: 1d
preconditions:
  - id: same-cluster
    that: { any: [ { path: local.config_valid, exists: false }, { path: cluster.name, equals: "${params.name}" } ] }
    message: "${vars.first} belongs to another cluster"
    recheck: false
    hint: "To continue with that cluster, pass its name: -p name=NAME."
steps:
  - id: machines
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      # A machine with data is never taken over, and no second cluster is created beside nodes that survive.
      - id: empty
        skip_if: { path: local.config_valid, exists: true }
        manual:
          instructions: "On ${name}: make sure that it has no PostgreSQL data and no /etc/pgbastion/pgbastion.yaml."
          remote: [ { run: machine.check, with: { node: "${name}", empty: true, locations: [ "${params.repository}", "${params.copy_to}" ] } } ]
        undo: none
      - id: install
        manual:
          instructions: "On ${name}: `apt install ./pgbastion.deb postgresql pgbackrest`."
          remote: [ { run: machine.install, with: { node: "${name}", file: "${params.package}", sha256: "${params.sha256}", initial: true } } ]
        undo: none
  - id: configure
    run: config.init
    with:
      node: "${vars.first}"
      address: "${params.address}"
      bootstrap: true
      set:
        - "cluster.name=${params.name}"
        - api.bind_address=0.0.0.0
        - api.require_tls=true
        - api.protect_reads=true
        - "backup.copy_to=${params.copy_to}"
    skip_if: { path: local.config_valid, exists: true }
    undo: none
  - id: start
    manual:
      instructions: "On ${vars.first}: `systemctl enable --now pgbastion`."
      remote: [ { run: machine.start, with: { node: "${vars.first}", enable: true } } ]
      done_when: { path: primary.accepting_writes, equals: true }
      timeout: 10m
      simulate:
        - { path: raft.has_quorum, set: true }
        - { path: primary.accepting_writes, set: true }
    undo: none
  - id: kit
    title: The recovery kit leaves the cluster before anything is encrypted
    skip_if: { any: [ { value: "${params.kit}", exists: true }, { path: raft.voters, gt: 1 } ] }
    manual:
      instructions: "On ${vars.first}: `pgbastion backup setup --repo ${params.repository} --kit HOST:PATH`."
      remote: [ { run: machine.kit, with: { node: "${vars.first}", repo: "${params.repository}" } } ]
    undo: none
  - id: archiving
    title: Set pgBackRest up while there is one node; the others copy its configuration
    run: backup.setup
    with: { repo: "${params.repository}", kit: "${params.kit}", no_drill: true }
    skip_if: { path: raft.voters, gt: 1 }
    timeout: 1h
    undo: none
  - id: others
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      - id: join
        when: { value: "${name}", not_equals: "${vars.first}" }
        manual:
          instructions: >-
            On ${name}: `ssh ${vars.first} cat /etc/pgbastion/api-token | pgbastion config init --join ${vars.first} --token-file -`,
            then `systemctl enable --now pgbastion`.
          remote:
            - { run: machine.join, with: { node: "${name}" } }
            - { run: machine.start, with: { node: "${name}", enable: true } }
          done_when: { path: "nodes[*]", some: { name: { equals: "${name}" }, healthy: { equals: true } } }
          timeout: 12h
          simulate: [ { path: nodes, append: { name: "${name}", role: replica, healthy: true } } ]
        undo: none
  - { id: rules, run: hba.show }
  - id: access
    title: Admit the application, only through TLS
    run: hba.set
    with:
      rules: |
        local all all peer
        hostssl "${params.application}" "${params.application}" ${params.clients} scram-sha-256
    # Version 1 is the default of a new cluster.
    skip_if: { value: "${steps.rules.version}", gt: 1 }
    undo: none
  - id: backups
    for_each: { in: { list: "${params.nodes}" }, as: name }
    steps:
      - id: schedule
        title: The primary takes a backup, and each replica proves that it can read it
        manual:
          instructions: "On ${name}: `pgbastion backup --data`, `systemctl enable --now pgbastion-backup.timer pgbastion-data-backup.timer`."
          remote:
            - run: machine.run
              with:
                node: "${name}"
                command: pgbastion backup --data --quiet && systemctl enable --now --quiet pgbastion-backup.timer pgbastion-data-backup.timer
          timeout: 12h
        undo: none
  - { id: drill, run: backup.drill, with: { archive: latest, data: true }, timeout: 12h }
  - id: context
    manual:
      instructions: "Here: `pgbastion context add`, with an admin token from `pgbastion token create`."
      remote: [ { run: machine.context, with: { node: "${vars.first}" } } ]
    undo: none
postconditions:
  - { id: healthy-after, that: { path: "nodes[*]", none: { healthy: { equals: false } } } }
  - { id: drilled, that: { path: backup.drill_age_seconds, lt: 1h } }
