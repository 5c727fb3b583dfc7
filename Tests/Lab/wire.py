"""The two protocols the harness speaks: PostgreSQL's simple queries, and HTTP over a daemon's unix socket."""

import http.client
import json
import socket
import struct
import time


class SQLError(Exception):
    """What the server, or a proxy in its place, answered instead of a result."""

    def __init__(self, code, message):
        super().__init__(f"{code}: {message}")
        self.code = code


class Session:
    """One session without a password. After any exception but SQLError it is of no use: close it.

    address: path of a unix socket, or (host, port)
    """

    def __init__(self, address, user="chaos", database="postgres", within=3.0):
        self.deadline = time.monotonic() + within
        self.socket = socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET)
        self.buffer = b""
        try:
            self.socket.settimeout(within)
            self.socket.connect(address)
            words = f"user\0{user}\0database\0{database}\0application_name\0chaos\0\0".encode()
            self.socket.sendall(struct.pack("!ii", len(words) + 8, 196608) + words)
            self._answer()
        except BaseException:
            self.close()
            raise

    def query(self, text, within=3.0):
        """The rows as lists of text, and the notices."""
        self.deadline = time.monotonic() + within
        self.socket.settimeout(within)
        data = text.encode() + b"\0"
        self.socket.sendall(b"Q" + struct.pack("!i", len(data) + 4) + data)
        return self._answer()

    def close(self):
        self.socket.close()

    def _answer(self):
        rows, notices, error = [], [], None
        while True:
            kind, body = self._message()
            if kind == b"Z":
                if error:
                    raise error
                return rows, notices
            if kind == b"D":
                rows.append(self._row(body))
            elif kind == b"N":
                notices.append(self._fields(body).get("M", ""))
            elif kind == b"E":
                fields = self._fields(body)
                error = SQLError(fields.get("C", ""), fields.get("M", ""))
                # FATAL: nothing follows.
                if fields.get("V", fields.get("S")) != "ERROR":
                    raise ConnectionError(str(error))
            elif kind == b"R" and struct.unpack("!i", body[:4])[0] != 0:
                raise ConnectionError("the server asks for a password")

    def _message(self):
        head = self._take(5)
        return head[:1], self._take(struct.unpack("!i", head[1:])[0] - 4)

    def _take(self, count):
        while len(self.buffer) < count:
            left = self.deadline - time.monotonic()
            if left <= 0:
                raise TimeoutError("no answer in time")
            self.socket.settimeout(left)
            data = self.socket.recv(262144)
            if not data:
                raise ConnectionError("the session was closed")
            self.buffer += data
        taken, self.buffer = self.buffer[:count], self.buffer[count:]
        return taken

    @staticmethod
    def _fields(body):
        return {chr(part[0]): part[1:].decode(errors="replace") for part in body.split(b"\0") if part}

    @staticmethod
    def _row(body):
        count, at, row = struct.unpack("!h", body[:2])[0], 2, []
        for _ in range(count):
            size = struct.unpack("!i", body[at : at + 4])[0]
            at += 4
            row.append(None if size < 0 else body[at : at + size].decode())
            at += max(0, size)
        return row


class UnixConnection(http.client.HTTPConnection):
    def __init__(self, path, within):
        super().__init__("localhost", timeout=within)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


def get(path, route, within=3.0):
    """The JSON behind a route of the daemon whose socket is at `path`; None when it gives none."""
    connection = UnixConnection(path, within)
    try:
        connection.request("GET", route)
        return json.loads(connection.getresponse().read())
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()
