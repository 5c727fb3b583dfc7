apiVersion: pgbastion.io/v1
kind: Runbook
metadata:
  name: diagnose-vip
  title: Find out why the virtual IP is not on the primary
  guide: "#vip-not-assigned"
  description: >-
    Shows which node holds the virtual IP and runs the VIP checks of doctor. With reassert, announces the address again.
  risk: disruptive
  estimated: 20s
parameters:
  - { name: reassert, type: boolean, default: false, prompt: Announce the address again }
steps:
  - { id: owner, run: vip.status }
  - { id: examine, run: doctor, with: { categories: [ vip ] }, on_failure: continue }
  - { id: leader, run: raft.status }
  - id: approve
    when: { value: "${params.reassert}", equals: true }
    confirm: { message: "Announce ${state.vip.address} from ${state.vip.owner} again?" }
  - id: reassert
    run: vip.reassert
    when: { value: "${params.reassert}", equals: true }
    undo: none
postconditions:
  - id: address-in-place
    that: { path: vip.consistent, equals: true }
    level: warn
    message: "the virtual IP is not where it should be"
    hint: "See `pgbastion vip`."
