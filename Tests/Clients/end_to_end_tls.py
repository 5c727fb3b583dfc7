"""What the server demands of TLS holds through the proxy: client certificates, versions and ciphers."""

import contextlib
import json
import ssl

from access_rules import ADMITTED, Attempt, restored_rules
from deployment import DATABASE, PASSWORD, USER, self_signed_certificate
from Lab import expect
from Lab.loopback import query, wait

APPLICATION, OFFICE, STRANGER = "127.1.0.5", "127.2.0.9", "127.200.3.4"
HOLDER = "holder"
RULES = [
    f"host {DATABASE} {USER} 127.1.0.0/16 scram-sha-256",
    f"hostssl all {HOLDER} 127.2.0.0/16 cert",
    f"hostssl all {HOLDER} 127.1.0.0/16 ident",
]


@contextlib.contextmanager
def server_settings(deployment, **settings):
    def apply(statements):
        for node in deployment.nodes:
            query(node.socket, *statements, "SELECT pg_reload_conf()")

    apply([f"ALTER SYSTEM SET {name} = '{value}'" for name, value in settings.items()])
    try:
        yield
    finally:
        apply([f"ALTER SYSTEM RESET {name}" for name in settings])


def client_certificates(deployment, _options):
    """Every login has the outcome that its own rule gives it, on every port; `hba test`, `hba set` and `doctor` say the same."""
    certificate, key = self_signed_certificate(deployment.directory / HOLDER, name=HOLDER)
    with_certificate = ssl.create_default_context(cafile=deployment.authority)
    with_certificate.load_cert_chain(certificate, key)
    deployment.sql(f"CREATE ROLE {HOLDER} LOGIN")
    deployment.wait_for_replicas()
    first, ports = deployment.nodes[0], [node.writes + offset for node in deployment.nodes for offset in (0, 1)]
    with server_settings(deployment, ssl_ca_file=certificate), restored_rules(deployment):
        preview = deployment.apply_rules(RULES)
        expect("TLS passes through" in preview and "refuse the clients of hostssl" in preview, f"`hba set` says: {preview}")
        holder = Attempt(OFFICE, True, HOLDER, DATABASE)
        wait("the holder can log in", 20, lambda: all(holder.outcome(port, with_certificate) == ADMITTED for port in ports))
        for source in (APPLICATION, OFFICE, STRANGER):
            for user in (USER, HOLDER):
                is_due = (source, user) in ((APPLICATION, USER), (OFFICE, HOLDER))
                found = {Attempt(source, True, user, DATABASE, PASSWORD).outcome(port, with_certificate) for port in ports}
                expect(found == {ADMITTED if is_due else "28000"}, f"{user} from {source}: {found}")
                said = first.pgbastion("hba", "test", "--user", user, "--database", DATABASE, "--address", source, check=False)
                expect(said.returncode == (0 if is_due else 2), f"`hba test` for {user} from {source}: {said.stdout} {said.stderr}")
        expect(holder.outcome(ports[0], deployment.authority) == "28000", "the holder's role was admitted without its certificate")
        with contextlib.closing(deployment.connect(first, source=APPLICATION)):
            expect([client.get("user") for client in deployment.clients()] == [USER], "the application's TLS does not end at the proxy")
        findings = json.dumps(json.loads(first.pgbastion("doctor", "security", "-o", "json", check=False).stdout))
        expect("the proxies refuse the clients of hostssl" in findings, f"`doctor` does not name the rule with ident: {findings}")


def tls_limits(deployment, _options):
    """Each client is admitted through the proxy if and only if it is admitted directly."""
    def client(newest, ciphers="DEFAULT"):
        context = ssl.create_default_context(cafile=deployment.authority)
        context.maximum_version = newest
        context.set_ciphers(ciphers)
        return context

    clients = [client(ssl.TLSVersion.TLSv1_3), client(ssl.TLSVersion.TLSv1_2, "AES128"), client(ssl.TLSVersion.TLSv1_2, "AES256")]
    attempt = Attempt("127.0.0.1", True, USER, DATABASE, PASSWORD)
    ports = [deployment.primary().port, *(node.writes for node in deployment.nodes)]

    def admits(expected):
        return all([attempt.outcome(port, context) == ADMITTED for context in clients] == expected for port in ports)

    with server_settings(deployment, ssl_min_protocol_version="TLSv1.3"):
        wait("only TLS 1.3 is admitted", 20, lambda: admits([True, False, False]))
    with server_settings(deployment, ssl_ciphers="AES256"):
        wait("AES-128 is refused with TLS 1.2", 20, lambda: admits([True, False, True]))
    wait("every client is admitted again", 20, lambda: admits([True, True, True]))
