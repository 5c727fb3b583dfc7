"""Runs on a machine of the lab: tries sockets without credentials. Reads a plan as JSON, and prints what each socket answered."""

import http.client
import json
import socket
import ssl
import subprocess
import sys

TIMEOUT_SECONDS = 20
PLAIN_REQUEST = b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def http_answers(host, port, requests, refusals):
    plain = http.client.HTTPConnection(host, port, timeout=TIMEOUT_SECONDS)
    secure = http.client.HTTPSConnection(host, port, timeout=TIMEOUT_SECONDS, context=unverified())
    # 400 points to https. A route that gives it for another reason does so over TLS too.
    for scheme, connection, refused in (("http", plain, [400, *refusals]), ("https", secure, refusals)):
        for method, path in requests:
            connection.request(method, path)
            response = connection.getresponse()
            if response.chunked and method != "HEAD":
                connection.close()
            else:
                response.read()
            if response.status not in refused:
                yield f"{scheme} {method} {path}"
        connection.close()


def logins(host, port, users):
    for user in users:
        for options in ("sslmode=disable", "sslmode=require", "replication=true"):
            target = f"host={host} port={port} user={user} dbname=postgres connect_timeout=5 {options}"
            if subprocess.run(["psql", "-Xw", target, "-c", "SHOW port"], capture_output=True, timeout=60, check=False).returncode == 0:
                yield f"login of {user} with {options}"


def is_answered(connection):
    """False if the other side closes the connection without a byte."""
    try:
        connection.sendall(PLAIN_REQUEST)
        return bool(connection.recv(1))
    except ConnectionError:
        return False
    except TimeoutError:
        return True


def raft_answers(host, port):
    with socket.create_connection((host, port), TIMEOUT_SECONDS) as connection:
        if is_answered(connection):
            yield "a plain connection"
    with socket.create_connection((host, port), TIMEOUT_SECONDS) as connection:
        try:
            unverified().wrap_socket(connection).close()
        except (ssl.SSLError, ConnectionError):
            return
        yield "a TLS handshake"


def unix_answers(path, kind):
    with socket.socket(socket.AF_UNIX, {"u_str": socket.SOCK_STREAM, "u_seq": socket.SOCK_SEQPACKET}[kind]) as connection:
        connection.settimeout(TIMEOUT_SECONDS)
        try:
            connection.connect("\0" + path[1:] if path.startswith("@") else path)
        except PermissionError:
            return []
        return ["a connection"] if is_answered(connection) else []


def answers(plan, service, address, port):
    """None if nothing listens there."""
    if service.startswith("u_"):
        return unix_answers(address, service)
    try:
        socket.create_connection((address, port), TIMEOUT_SECONDS).close()
    except ConnectionRefusedError:
        return None
    probes = {
        "API": lambda: http_answers(address, port, plan["requests"], [401]),
        "metrics": lambda: http_answers(address, port, plan["requests"], [404, 405]),
        "proxy": lambda: logins(address, port, plan["users"]),
        "Raft": lambda: raft_answers(address, port),
    }
    return list(probes[service]())


if __name__ == "__main__":
    given = json.load(sys.stdin)
    print(json.dumps([answers(given, *target) for target in given["targets"]]))
