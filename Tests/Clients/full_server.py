"""PX17: an application takes every connection slot that it can get. New clients wait, and the cluster stays manageable."""

import contextlib
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from deployment import DATABASE, PASSWORD, USER
from Lab import expect
from Lab.loopback import query, send, wait
from protocol import Connection

GRANT_LIFETIME_SECONDS = 2


class BurstConnection(Connection):
    """Sends its startup message at the same time as the others that share the barrier."""

    def __init__(self, deployment, node, barrier):
        self.barrier = barrier
        super().__init__(node.writes, user=USER, database=DATABASE, password=PASSWORD, authority=deployment.authority)

    def _start_tls(self, authority):
        super()._start_tls(authority)
        self.barrier.wait(timeout=20)


class GreedyApplication:
    """One thread for each proxy opens sessions for as long as it can, and keeps them."""

    def __init__(self, deployment, nodes):
        self.deployment, self.sessions, self.refusals, self.is_over = deployment, [], [], threading.Event()
        self.threads = [threading.Thread(target=self._take_slots, args=[node]) for node in nodes]
        for thread in self.threads:
            thread.start()

    def _take_slots(self, node):
        while not self.is_over.is_set():
            try:
                self.sessions.append(self.deployment.connect(node))
            except OSError as error:
                self.refusals.append(str(error))
                self.is_over.wait(0.05)

    def wait_until_full(self):
        seen = len(self.refusals)
        wait("the application is refused", 60, lambda: any("no connection slot became free" in text for text in self.refusals[seen:]))

    def stop(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def close(self):
        self.stop()
        for session in self.sessions:
            session.close()


def queue(deployment):
    deployment.sql(f"CREATE ROLE chief LOGIN SUPERUSER PASSWORD '{PASSWORD}'")
    node = deployment.nodes[1]
    with contextlib.closing(GreedyApplication(deployment, deployment.nodes)) as application, ThreadPoolExecutor() as pool:
        application.wait_until_full()
        application.stop()
        expect(all("no connection slot" in text for text in application.refusals), f"PostgreSQL refused: {application.refusals}")
        deployment.connect(node, user="chief").close()
        deployment.edit("queue_timeout: 1s", "queue_timeout: 25s")
        # The burst must arrive before the proxy learns again that the server is full.
        time.sleep(GRANT_LIFETIME_SECONDS)
        barrier = threading.Barrier(3)
        waiting = [pool.submit(BurstConnection, deployment, node, barrier) for _ in range(barrier.parties)]
        wait("one of three finds the queue full", 20, lambda: any(client.done() for client in waiting))
        application.sessions.append(deployment.connect(node, user="chief"))
        while not all(client.done() for client in waiting) and application.sessions:
            application.sessions.pop().close()
            with contextlib.suppress(TimeoutError):
                next(client for client in waiting if not client.done()).exception(timeout=1)
        errors = [str(client.exception()) for client in waiting if client.exception()]
        application.sessions += [client.result() for client in waiting if not client.exception()]
        expect(len(errors) == 1 and errors[0].startswith("53300") and "2 clients are waiting" in errors[0], f"refusals: {errors}")
    deployment.edit("queue_timeout: 25s", "queue_timeout: 1s")
    for result in ("admitted", "timeout", "queue_full"):
        expect(deployment.metric("proxy_sessions_queued_total", result) > 0, f"the metric has no {result}")


def operations(deployment):
    """A switchover, a failover, a rewind and a clone, while the application holds all that it can get."""
    with contextlib.closing(GreedyApplication(deployment, [deployment.nodes[2]])) as application:
        application.wait_until_full()
        account = deployment.switchover_sessions()
        expect(account["moved"] > deployment.max_connections / 2 and not account["ended"], f"the switchover says {account}")
        deployment.wait_until_healthy()
        former = diverge_and_lose_power(deployment)
        wait("another node is the primary", 60, lambda: deployment.primary() is not former)
        application.wait_until_full()
        logged = len(former.log.read_text())
        former.start()
        deployment.wait_until_healthy()
        log = former.log.read_text()[logged:]
        expect("event=agent.rewind" in log and "event=agent.clone" not in log, f"the former primary was not rewound: {log}")
        former.pgbastion("node", "reinit", former.name, "--yes")
        deployment.wait_until_healthy()
        expect("event=agent.clone" in former.log.read_text()[logged:], "there was no clone")
        application.wait_until_full()


def diverge_and_lose_power(deployment):
    primary = deployment.primary()
    for sender in primary.column("SELECT pid FROM pg_stat_replication"):
        send(int(sender), signal.SIGSTOP)
    query(primary.socket, "SET synchronous_commit = local", "CREATE TABLE lost AS SELECT 1")
    primary.lose_power()
    return primary
