"""The proxy as a process: it hands its ports to a successor, is replaced when it dies, and routes nobody for a frozen daemon."""

import contextlib
import signal

from Lab import expect
from Lab.loopback import send, wait
from protocol import Refused


def proxy_process(deployment, _options):
    node = next(node for node in deployment.nodes if node is not deployment.primary())
    check_handover(deployment, node)
    check_crash(deployment, node)
    check_frozen_daemon(deployment)
    return "handover to a new process, a crash, a frozen daemon"


def serves(deployment, node):
    with contextlib.closing(deployment.connect(node)) as connection:
        return connection.value("SELECT 1") == "1"


def check_handover(deployment, node):
    """Another number of threads needs a new process, as another build does."""
    (old,) = node.processes("proxy")
    with contextlib.closing(deployment.connect(node)) as session:
        session.value("SELECT set_config('search_path', 'kept', false)")
        node.configuration.write_text(node.configuration.read_text().replace("proxy: {", "proxy: {threads: 3, "))
        deployment.restart_daemon(node)
        expect(len(node.processes("proxy")) == 2 and serves(deployment, node), "no new proxy process serves beside the old one")
        deployment.switch_over()
        deployment.wait_until_healthy()
        expect(session.value("SHOW search_path") == "kept", "the old process did not move its session")
    wait("the old proxy process exits with its last session", 20, lambda: old not in node.processes("proxy"))


def check_crash(deployment, node):
    (old,) = node.processes("proxy")
    send(old, signal.SIGKILL)
    wait("a new proxy process serves", 20, lambda: node.processes("proxy") not in ([], [old]) and serves(deployment, node))


def check_frozen_daemon(deployment):
    node = next(node for node in deployment.nodes if node is not deployment.primary())
    (daemon,) = node.processes("serve")

    def refuses():
        try:
            return not serves(deployment, node)
        except Refused as refusal:
            return refusal.reason == "57P03"

    with contextlib.closing(deployment.connect(node)) as session:
        send(daemon, signal.SIGSTOP)
        try:
            wait("the proxy refuses new sessions", 40, refuses)
            expect(session.value("SELECT 1") == "1", "the open session has ended")
        finally:
            send(daemon, signal.SIGCONT)
    wait("the proxy serves again", 20, lambda: serves(deployment, node))
