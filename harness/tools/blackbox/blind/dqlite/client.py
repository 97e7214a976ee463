"""A client for dqlite's wire protocol. Usage: setup ADDRESS... | serve NUMBER ADDRESS"""

import json
import socket
import struct
import sys
import time
from typing import Any

Json = dict[str, Any]

# Ordalia's error codes. The outcome is unknown only after CRASH.
UNAVAILABLE = 11
CRASH = 13
CONFLICT = 30

TIMEOUT_SECONDS = 3
SETUP_SECONDS = 60

# The types of requests, and the other constants of the protocol.
LEADER, OPEN, EXEC_SQL, QUERY_SQL, ADD, ASSIGN = 0, 3, 8, 9, 12, 13
VERSION = 1
FAILURE = 0
VOTER = 0
SQLITE_BUSY = 5
MORE_ROWS = b"\xee" * 8
LAST_ROW = b"\xff" * 8


class Refused(Exception):
    def __init__(self, code: int, message: str) -> None:
        super().__init__(code, message)
        self.is_busy = code & 0xFF == SQLITE_BUSY


def encode(field: int | str) -> bytes:
    """Every field is a whole number of 8-byte words, and a text ends with at least one zero byte."""
    if isinstance(field, int):
        return struct.pack("<Q", field)
    text = field.encode()
    return text + bytes(8 - len(text) % 8)


def split_text(body: bytes) -> tuple[str, bytes]:
    length = body.index(0)
    return body[:length].decode(), body[length // 8 * 8 + 8 :]


def literal(value: object) -> str:
    return "'" + json.dumps(value).replace("'", "''") + "'"


class Connection:
    def __init__(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(encode(VERSION))
        self.database: int | None = None

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            chunk = self.socket.recv(size - len(data))
            if not chunk:
                raise ConnectionError("the node closed the connection")
            data += chunk
        return data

    def receive(self) -> bytes:
        words, kind = struct.unpack("<IB3x", self.read(8))
        body = self.read(words * 8)
        if kind == FAILURE:
            raise Refused(int.from_bytes(body[:8], "little"), split_text(body[8:])[0])
        return body

    def call(self, kind: int, *fields: int | str) -> bytes:
        body = b"".join(map(encode, fields))
        self.socket.sendall(struct.pack("<IB3x", len(body) // 8, kind) + body)
        return self.receive()

    def leader(self) -> int:
        return int.from_bytes(self.call(LEADER, 0)[:8], "little")

    def execute(self, sql: str, kind: int = EXEC_SQL) -> bytes:
        if self.database is None:
            self.database = int.from_bytes(self.call(OPEN, "test", 0, "")[:4], "little")
        return self.call(kind, self.database, sql)

    def get(self, key: object) -> Any:
        body = self.execute(f"SELECT v FROM kv WHERE k = {literal(key)}", QUERY_SQL)
        if body.endswith(MORE_ROWS):
            self.receive()
        # The rows follow the number of columns and their names. Each begins with a word that holds its types.
        _, rows = split_text(body[8:])
        return None if rows == LAST_ROW else json.loads(split_text(rows[8:])[0])

    def put(self, key: object, value: object) -> None:
        self.execute(f"INSERT OR REPLACE INTO kv VALUES ({literal(key)}, {literal(value)})")

    def step(self, function: str, key: object, value: Any) -> list[Any]:
        if function == "r":
            return [function, key, self.get(key)]
        if function == "append":
            self.put(key, [*(self.get(key) or []), value])
        elif function == "add":
            self.put(key, (self.get(key) or 0) + value)
        else:
            self.put(key, value)
        return [function, key, value]


class Client:
    def __init__(self, number: int, address: str) -> None:
        self.number = number
        self.address = address
        self.connection: Connection | None = None

    def respond(self, request: Json) -> Json:
        is_committing = False
        try:
            connection = self.connection = self.connection or Connection(self.address)
            if request["type"] == "status":
                return {"type": "status_ok", "leads": connection.leader() == self.number}
            connection.execute("BEGIN")
            steps = [connection.step(*step) for step in request["txn"]]
            is_committing = True
            connection.execute("COMMIT")
            return {"type": "txn_ok", "txn": steps}
        except (OSError, Refused) as cause:
            # Closing the connection rolls back its transaction.
            if self.connection:
                self.connection.socket.close()
                self.connection = None
            is_busy = isinstance(cause, Refused) and cause.is_busy
            code = CRASH if is_committing else CONFLICT if is_busy else UNAVAILABLE
            return {"type": "error", "code": code, "text": repr(cause)}


def setup(first: str, *others: str) -> None:
    connection = Connection(first)
    connection.socket.settimeout(SETUP_SECONDS)
    deadline = time.monotonic() + SETUP_SECONDS
    while connection.leader() != 1 and time.monotonic() < deadline:
        time.sleep(0.1)
    connection.execute("CREATE TABLE kv (k TEXT PRIMARY KEY, v TEXT NOT NULL)")
    for number, address in enumerate(others, start=2):
        connection.call(ADD, number, address)
        connection.call(ASSIGN, number, VOTER)


def serve(number: str, address: str) -> None:
    client = Client(int(number), address)
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        print(json.dumps(client.respond(json.loads(line))), flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "setup":
        setup(*sys.argv[2:])
    else:
        serve(*sys.argv[2:])
