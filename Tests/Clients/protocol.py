"""A PostgreSQL client for what libpq cannot do: choose its source address, send a PROXY header, and show its own port.

Source: the chapter "Frontend/Backend Protocol" of the PostgreSQL manual; RFC 5802 for SCRAM.
"""

import base64
import functools
import hashlib
import hmac
import os
import select
import socket
import ssl
import struct
import time

from Lab.wire import Session

PROTOCOL_VERSION, CANCEL_REQUEST, SSL_REQUEST = 196608, 80877102, 80877103
AUTHENTICATION_OK, MD5, SASL, SASL_CONTINUE, SASL_FINAL = 0, 5, 10, 11, 12
TIMEOUT_SECONDS = 30


class Refused(ConnectionError):
    """A login that failed. `reason` is the SQLSTATE, or PASSWORD_REQUIRED."""

    PASSWORD_REQUIRED = "password required"

    def __init__(self, reason, message=""):
        super().__init__(f"{reason}: {message}")
        self.reason = reason


def message(kind, body=b""):
    return kind + struct.pack("!i", len(body) + 4) + body


def string(text):
    return text.encode() + b"\0"


@functools.cache
def tls_context(authority):
    return ssl.create_default_context(cafile=authority)


@functools.cache
def salted_password(password, salt, iterations):
    return hashlib.pbkdf2_hmac("sha256", password.encode(), salt, iterations)


class Connection(Session):
    """A session on a loopback port.

    authority: a CA file, or an SSLContext; if given, the session uses TLS and verifies the certificate, like sslmode=verify-full
    header: bytes to send before anything else
    parameters: further parameters of the startup message
    """

    def __init__(self, port, user, database, password=None, authority=None, source="127.0.0.1", header=b"", parameters=None):
        self.port, self.buffer, self.cancel_key, self.reported = port, b"", None, {}
        self.deadline = time.monotonic() + TIMEOUT_SECONDS
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT_SECONDS, source_address=(source, 0))
        try:
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.socket.sendall(header)
            if authority:
                self._start_tls(authority)
            pairs = {"user": user, "database": database, **(parameters or {})}
            body = b"".join(string(name) + string(value) for name, value in pairs.items()) + b"\0"
            self.socket.sendall(message(b"", struct.pack("!i", PROTOCOL_VERSION) + body))
            self._log_in(user, password)
        except BaseException:
            self.close()
            raise

    def value(self, statement, within=TIMEOUT_SECONDS):
        """The first value of the result, or None if it has no rows."""
        self._raise_if_closed()
        rows, _ = self.query(statement, within=within)
        return rows[0][0] if rows else None

    def prepare(self, name, statement, types=()):
        self._exchange(message(b"P", string(name) + string(statement) + struct.pack(f"!h{len(types)}i", len(types), *types)))

    def execute(self, name, *arguments):
        """Binds text arguments to a prepared statement, and returns the first value of its result."""
        values = b"".join(struct.pack("!i", len(argument.encode())) + argument.encode() for argument in arguments)
        bind = message(b"B", string("") + string(name) + struct.pack("!hh", 0, len(arguments)) + values + struct.pack("!h", 0))
        return self._exchange(bind + message(b"E", string("") + struct.pack("!i", 0)))[0][0]

    def converse(self, messages, until=b"Z"):
        """Sends raw messages. Returns the answers, with errors as SQLSTATE; ParameterStatus only changes `reported`."""
        self._raise_if_closed()
        self.deadline = time.monotonic() + TIMEOUT_SECONDS
        self.socket.sendall(messages)
        answers = []
        while not answers or answers[-1][0] != until:
            kind, body = self._message()
            if kind == b"E" and (fields := self._fields(body))["V"] != "ERROR":
                raise ConnectionError(f"{fields['C']}: {fields['M']}")
            if kind not in (b"S", b"N"):
                answers.append((kind, fields["C"] if kind == b"E" else body))
        return answers

    def _message(self):
        kind, body = super()._message()
        if kind == b"S":
            name, value, _ = body.split(b"\0")
            self.reported[name] = value
        return kind, body

    def cancel(self):
        """Sends a cancel request with the key that this session got at login."""
        with socket.create_connection(("127.0.0.1", self.port), timeout=TIMEOUT_SECONDS) as request:
            request.sendall(message(b"", struct.pack("!i", CANCEL_REQUEST) + self.cancel_key))
            request.recv(1)

    def _raise_if_closed(self):
        """Raises the error that the peer sent before it closed the session; a failed write would hide it."""
        poll = select.poll()
        poll.register(self.socket, select.POLLRDHUP)
        if poll.poll(0):
            self.deadline = time.monotonic() + TIMEOUT_SECONDS
            self._answer()

    def _exchange(self, messages):
        self.deadline = time.monotonic() + TIMEOUT_SECONDS
        self.socket.sendall(messages + message(b"S"))
        return self._answer()[0]

    def _start_tls(self, authority):
        self.socket.sendall(message(b"", struct.pack("!i", SSL_REQUEST)))
        if (answer := self.socket.recv(1)) != b"S":
            raise ConnectionError(f"the request for TLS was answered with {answer!r}")
        context = authority if isinstance(authority, ssl.SSLContext) else tls_context(authority)
        self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")

    def _log_in(self, user, password):
        request, data = self._authentication_request()
        if request != AUTHENTICATION_OK:
            if password is None:
                raise Refused(Refused.PASSWORD_REQUIRED)
            if request == MD5:
                secret = hashlib.md5((password + user).encode()).hexdigest()
                self.socket.sendall(message(b"p", string("md5" + hashlib.md5(secret.encode() + data).hexdigest())))
            elif request == SASL:
                self._scram(password)
            else:
                raise ConnectionError(f"unsupported authentication request {request}")
            self._authentication_request(expected=AUTHENTICATION_OK)
        while (received := self._login_message())[0] != b"Z":
            if received[0] == b"K":
                self.cancel_key = received[1]

    def _scram(self, password):
        first = b"n=,r=" + base64.b64encode(os.urandom(18))
        self.socket.sendall(message(b"p", string("SCRAM-SHA-256") + struct.pack("!i", len(first) + 3) + b"n,," + first))
        _, challenge = self._authentication_request(expected=SASL_CONTINUE)
        attributes = dict(part.split(b"=", 1) for part in challenge.split(b","))
        salted = salted_password(password, base64.b64decode(attributes[b"s"]), int(attributes[b"i"]))
        final = b"c=biws,r=" + attributes[b"r"]
        transcript = b",".join([first, challenge, final])
        client_key, server_key = (hmac.digest(salted, name, "sha256") for name in (b"Client Key", b"Server Key"))
        signature = hmac.digest(hashlib.sha256(client_key).digest(), transcript, "sha256")
        proof = bytes(left ^ right for left, right in zip(client_key, signature, strict=True))
        self.socket.sendall(message(b"p", final + b",p=" + base64.b64encode(proof)))
        _, verifier = self._authentication_request(expected=SASL_FINAL)
        if verifier != b"v=" + base64.b64encode(hmac.digest(server_key, transcript, "sha256")):
            raise ConnectionError("the server's SCRAM signature is wrong")

    def _authentication_request(self, expected=None):
        kind, body = self._login_message()
        request = struct.unpack("!i", body[:4])[0] if kind == b"R" else None
        if request is None or expected not in (None, request):
            raise ConnectionError(f"unexpected message {kind!r} during authentication: {body[:40]!r}")
        return request, body[4:]

    def _login_message(self):
        kind, body = self._message()
        if kind == b"E":
            fields = self._fields(body)
            raise Refused(fields.get("C", ""), fields.get("M", ""))
        return kind, body


def proxy_header(version, address, port):
    """The PROXY protocol header of a load balancer whose client is at this IPv4 address and port."""
    if version == 1:
        return f"PROXY TCP4 {address} 127.0.0.1 {port} 5432\r\n".encode()
    addresses = socket.inet_aton(address) + socket.inet_aton("127.0.0.1") + struct.pack("!HH", port, 5432)
    return b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack("!H", len(addresses)) + addresses
