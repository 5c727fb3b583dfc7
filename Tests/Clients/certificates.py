"""Which certificate the proxy shows, and what a reload does to it."""

import contextlib

from deployment import DATABASE, DEFAULT_RULES, PASSWORD, USER, run, self_signed_certificate
from Lab import Failure, expect
from Lab.loopback import wait
from protocol import Connection


def certificates(deployment, options):
    node = next(node for node in deployment.nodes if node is not deployment.primary())
    original = node.configuration.read_text()

    def reload(settings, check=True):
        node.configuration.write_text(original.replace("proxy: {", f"proxy: {{{settings}"))
        return node.pgbastion("config", "reload", check=check)

    def connect(authority):
        return contextlib.closing(Connection(node.writes, user=USER, database=DATABASE, password=PASSWORD, authority=authority))

    def serves(authority):
        with connect(authority) as connection:
            return connection.value("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()") == "t"

    def is_opaque():
        with connect(deployment.authority):
            return any(client["proxy"] == node.name and client.get("user") is None for client in deployment.clients())

    certificate, key = self_signed_certificate(deployment.directory / "operator")
    other_key = deployment.directory / "operator/rsa.key"
    run("openssl", "genpkey", "-algorithm", "RSA", "-out", other_key)
    try:
        reload(f"tls_cert: {certificate}, tls_key: {key}, ")
        wait("the proxy shows the operator's certificate", 20, lambda: serves(certificate))
        refused = reload(f"tls_cert: {certificate}, tls_key: {other_key}, ", check=False)
        expect(refused.returncode != 0 and "proxy.tls_key" in refused.stderr, f"a mismatched key was not refused: {refused}")
        expect(serves(certificate), "the former certificate is no longer in use")

        reload("tls_names: [db.example.com], ")
        string = f"host=db.example.com hostaddr=127.0.0.1 port={node.writes} user={USER} dbname={DATABASE} password={PASSWORD}"
        string += f" sslmode=verify-full sslrootcert={deployment.authority} sslcert={deployment.directory}/none"
        psql = deployment.programs / "psql"
        # The proxy reads the certificate after the reload has returned; until then psql fails.
        wait("verify-full accepts the further name", 20, lambda: run(psql, "-XAtw", "-c", "SELECT 1", string) == "1", not_yet=Failure)
        direct = f"{string} sslnegotiation=direct channel_binding=require"
        expect(run(options.newest_psql, "-XAtw", "-c", "SELECT 1", direct) == "1", "direct TLS does not work")

        # `set_rules` leaves a `trust` rule behind, under which the proxy must refuse what it cannot inspect.
        deployment.apply_rules(DEFAULT_RULES)
        reload("tls_mode: passthrough, ")
        wait("TLS passes through", 20, is_opaque)
        expect(serves(deployment.authority), "a session that passes through does not work")
    finally:
        reload("")
    wait("TLS ends at the proxy again", 20, lambda: not is_opaque())
    return "the operator's certificate, a mismatched key, proxy.tls_names, direct TLS, pass-through"
