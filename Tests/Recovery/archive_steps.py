"""The steps of the archive sequences. Each begins with a healthy cluster, and recovers it as docs/disaster-recovery.md says."""

from archive_sequences import Step
from archive_site import Site
from Lab import expect
from Lab.lab import SERVER_LOG
from offsite_cluster import RESTORE


def pick(candidates: list, step: Step):
    return candidates[int(step.choice * len(candidates))]


def failover(site: Site, step: Step) -> None:
    """The primary loses power, and returns. Variant: it has WAL that no replica got."""
    old = site.primary()
    site.commit(is_archived=False)
    if step.is_variant:
        old.run(f"kill -STOP {old.sql('SELECT pid FROM pg_stat_replication').replace(chr(10), ' ')}")
        old.sql("SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS diverged (); INSERT INTO diverged DEFAULT VALUES")
    old.power_off()
    site.begin_recovery()
    site.commit()
    site.set_power(old, True)


def abandoned_promotion(site: Site, step: Step) -> None:
    """The primary's successor loses power once it has chosen its timeline. Variant: once it has archived a file."""
    old, replicas = site.primary(), site.replicas()
    site.commit(is_archived=False)

    def promotions(node):
        return node.read(SERVER_LOG).count("selected new timeline ID")

    before, files = {node: promotions(node) for node in replicas}, len(site.stock.files())
    old.power_off()
    site.begin_recovery()
    successor = site.wait("a promotion", lambda: [node for node in replicas if promotions(node) > before[node]], interval=0.01)[0]
    if step.is_variant:
        site.wait("a new file in the archive", lambda: len(site.stock.files()) > files, interval=0.01)
    site.set_power(successor, False)
    site.set_power(old, True)

    def needs_operator():
        return any(hint["may_lose_data"] for hint in old.status().get("hints", []))

    # The successor has acknowledged no commit, but the others may be unable to prove that.
    site.wait("a primary, or a hint how to get one", lambda: site.lab.writable() or needs_operator(), interval=0.5)
    promote = f"pgbastion failover {old.name} --allow-unknown-loss"
    site.wait("the operator's failover", lambda: site.lab.writable() or old.type(promote).status == 0, interval=2)
    site.commit()
    site.set_power(successor, True)


def quorum_recovery(site: Site, step: Step) -> None:
    """One node survives; the others return later, and are reset. Variant: it lacks a commit that is in the archive."""
    survivor = pick(site.replicas() if step.is_variant else site.nodes, step)
    if step.is_variant:
        survivor.power_off()
        site.abandon(site.commit())
    others = [node for node in site.nodes if node is not survivor]
    for node in [*site.replicas(), site.primary()]:
        if node in others:
            node.run("systemctl disable pgbastion", log=False)
        node.power_off()
    survivor.power_on(wait_for_units=False)
    site.begin_recovery()
    survivor.type("systemctl stop pgbastion && pgbastion raft recover --apply")
    accept(survivor)
    site.commit()
    for node in others:
        site.set_power(node, True)
        node.type("pgbastion node reset && systemctl enable --now pgbastion")
        rejoin_late(site, survivor, node)


def rejoin_late(site: Site, primary, node) -> None:
    """A node with WAL that the primary lacks keeps its data until the operator gives them up, as `status` says."""
    reinit = f"pgbastion node reinit {node.name}"
    streams = f"SELECT count(*) FROM pg_stat_replication WHERE application_name LIKE '%{node.name}' AND state = 'streaming'"

    def waits_for_reinit():
        return any(step["command"] == reinit for hint in primary.status().get("hints", []) for step in hint["steps"])

    primary.type(f"pgbastion node rejoin {node.name} {node.address}")
    site.wait(f"{node.name} streams, or waits for an operator", lambda: waits_for_reinit() or primary.sql(streams) == "1", interval=0.5)
    if waits_for_reinit():
        primary.type(reinit)


def state_restore(site: Site, step: Step) -> None:
    """Every node loses its Raft state. Variant: the state backup is new; otherwise it knows nothing of the earlier steps."""
    if step.is_variant:
        site.primary().run("pgbastion backup")
    site.commit(is_archived=False)
    nodes = [*site.replicas(), site.primary()]
    for node in nodes:
        node.power_off()
    for node in nodes:
        node.wipe("state")
        node.power_on(wait_for_units=False)
    site.begin_recovery()
    site.follow("The cluster state is lost", first=pick(site.nodes, step))


def bare_restore(site: Site, step: Step) -> None:
    """All machines are replaced, and a commit that was not archived is lost. Variant: the state backup is new."""
    if step.is_variant:
        site.primary().run("pgbastion backup")
    rows = site.commit(is_archived=False)
    for node in [*site.replicas(), site.primary()]:
        node.power_off()
    site.abandon(rows - site.stock.archived_rows(site.stock.files()))
    site.replace_machines(3)
    site.lab.enable_ssh(*site.nodes)
    site.begin_recovery()
    site.follow("Everything is lost")


def pitr(site: Site, step: Step) -> None:
    """Back to a restore point in a segment that is not archived yet, by the runbook. Variant: by hand."""
    primary = site.primary()
    site.commit(is_archived=False)
    # Recovery stops at the first restore point of a name, and the page has only one name.
    name = f"point_{len(site.stock.commits)}"
    primary.sql(f"SELECT pg_create_restore_point('{name}')")
    mistake = site.commit(is_archived=False)
    site.abandon(mistake)
    if not step.is_variant:
        site.lab.enable_ssh(*site.nodes)
    site.begin_recovery()
    heading, part = ("The same steps by hand", slice(None)) if step.is_variant else ("Point-in-time recovery", slice(1))
    site.follow(heading, first=primary, part=part, words={"before_migration": name})
    expect(not mistake & site.wait("the rows", lambda: site.lab.rows(site.primary())), "a row from after the target is back")


def accept(node) -> None:
    node.type(f"systemctl start pgbastion && pgbastion resume --accept-primary {node.name}")


def promote_alone(node) -> None:
    """All other machines are lost. A node that has no Raft state to recover gets the backup's."""
    node.power_on(wait_for_units=False)
    node.type(f"systemctl stop pgbastion && {{ pgbastion raft recover --apply || {RESTORE}; }}")
    accept(node)
