"""The configuration in docs/pgbouncer.md works with Debian's PgBouncer, and carries its clients through a switchover."""

import contextlib
import re
import subprocess

from deployment import DATABASE, PASSWORD, USER, self_signed_certificate
from Lab import SOURCE, Failure, expect
from Lab.loopback import free_ports, wait
from client_load import DOCUMENTED_AUTHORITY, Load
from protocol import Connection, Refused

PAGE = (SOURCE / "docs/pgbouncer.md").read_text()
CLIENTS = 40


def documented_configuration(deployment, options):
    directory, port = deployment.directory / "pgbouncer", free_ports()
    certificate, _ = self_signed_certificate(directory)
    deployment.sql(code_block("sql", {}))
    (directory / "userlist.txt").write_text(code_block("text", {}))
    (directory / "pgbouncer.ini").write_text(code_block("ini", {
        "host=db.example.com port=5432": f"host=localhost port={deployment.nodes[1].writes}",
        "listen_addr = *": "listen_addr = 127.0.0.1\nunix_socket_dir =",
        "listen_port = 6432": f"listen_port = {port}",
        "/etc/pgbouncer": str(directory),
        DOCUMENTED_AUTHORITY: str(deployment.authority),
    }))

    def connect(password=PASSWORD, authority=certificate):
        return Connection(port, user=USER, database=DATABASE, password=password, authority=authority)

    with running_pgbouncer(directory), Load(deployment, options.drivers) as load:
        wait("PgBouncer admits the application", 20, lambda: connect().close() is None)
        expect_refusal("a wrong password", lambda: connect(password="wrong"))
        expect_refusal("a client without TLS", lambda: connect(authority=None))
        string = f"postgresql://{USER}@127.0.0.1:{port}/{DATABASE}?sslmode=verify-full&sslrootcert={certificate}"
        load.add_driver("pgbench", [string], writers_each=CLIENTS, mode="extended")
        load.add_probe(connect)
        load.add_probe(connect, reconnects=True)
        load.wait_for_progress("through PgBouncer")
        deployment.switch_over()
        load.wait_for_progress("through PgBouncer after the switchover", transactions=3)
        rows = load.finish()
    return f"1 switchover, {load.writers} sessions, 0 errors, {rows} rows once each"


def code_block(language, replacements):
    blocks = re.findall(rf"(?ms)^```{language}\n(.*?)^```$", PAGE)
    expect(len(blocks) == 1, f"docs/pgbouncer.md must have one {language} block")
    text = blocks[0]
    for documented, actual in replacements.items():
        expect(documented in text, f"the {language} block of docs/pgbouncer.md lacks {documented!r}")
        text = text.replace(documented, actual)
    return text


def expect_refusal(what, connect):
    with contextlib.suppress(Refused):
        connect().close()
        raise Failure(f"PgBouncer admitted {what}")


@contextlib.contextmanager
def running_pgbouncer(directory):
    log = directory / "pgbouncer.log"
    with open(log, "w") as file:
        process = subprocess.Popen(["/usr/sbin/pgbouncer", directory / "pgbouncer.ini"], stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        yield
    except Exception:
        print("-- PgBouncer", *log.read_text(errors="replace").splitlines()[-15:], sep="\n")
        raise
    finally:
        process.kill()
        process.wait()
