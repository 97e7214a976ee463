"""A server that takes payments with idempotency keys. Usage: LISTEN DATABASE CACHE MODE

The mode "cache" has the bug: only Redis knows which keys were used, and it syncs its file once a second. In the mode "fixed" the key
is a unique column of the charge."""

import contextlib
import http.server
import json
import socket
import sys

import psycopg

listen, database, cache, mode = sys.argv[1:]

# How long the cache remembers a key, in seconds.
KEY_LIFETIME = 24 * 3600
IN_PROGRESS = "in-progress"


class NothingHappened(Exception):
    """The request has certainly had no effect."""


class InProgress(Exception):
    """An earlier request with this idempotency key has not recorded its result."""


def redis(*words):
    """Sends one command to the cache. Returns its response as a string, or None."""
    host, port = cache.split(":")
    with socket.create_connection((host, int(port)), timeout=1) as connection, connection.makefile() as responses:
        connection.sendall(" ".join(map(str, words)).encode() + b"\r\n")
        line = responses.readline().strip()
        if line == "$-1":
            return None
        if line.startswith("$"):
            return responses.readline().strip()
        if line.startswith("+"):
            return line[1:]
        raise ConnectionError(f"the cache responded with {line!r}")


class Handler(http.server.BaseHTTPRequestHandler):
    """Serves one connection of a client, with a connection of its own to the database."""

    protocol_version = "HTTP/1.1"
    db = None

    def do_GET(self):
        if self.path == "/health":
            self.serve(self.health)
        else:
            self.serve(self.charges, self.path.removeprefix("/charges/"))

    def do_POST(self):
        pay = self.pay_with_cache if mode == "cache" else self.pay_in_transaction
        self.serve(pay, self.path.removeprefix("/pay/"), self.headers["Idempotency-Key"])

    def health(self):
        self.connect()
        return [self.db.execute("SELECT 1").fetchone(), redis("PING")]

    def charges(self, account):
        self.connect()
        return self.db.execute("SELECT id, payment FROM charges WHERE account = %s ORDER BY id", [account]).fetchall()

    def pay_with_cache(self, account, key):
        self.connect()
        # The first request with a key reserves it. Each later one gets the result of that request.
        if redis("SET", key, IN_PROGRESS, "NX", "EX", KEY_LIFETIME) is None:
            known = redis("GET", key)
            if known in (None, IN_PROGRESS):
                raise InProgress
            return int(known)
        (charge,) = self.db.execute("INSERT INTO charges (account, payment) VALUES (%s, %s) RETURNING id", [account, key]).fetchone()
        redis("SET", key, charge, "EX", KEY_LIFETIME)
        return charge

    def pay_in_transaction(self, account, key):
        self.connect()
        # The update changes nothing, but makes the statement return the charge that exists.
        statement = """
            INSERT INTO charges (account, payment, idempotency_key) VALUES (%s, %s, %s)
            ON CONFLICT (idempotency_key) DO UPDATE SET payment = excluded.payment RETURNING id"""
        (charge,) = self.db.execute(statement, [account, key, key]).fetchone()
        return charge

    def connect(self):
        if self.db is not None and not self.db.closed:
            return
        try:
            self.db = psycopg.connect(f"postgresql://postgres@{database}/postgres?connect_timeout=2", autocommit=True)
        except psycopg.Error as error:
            raise NothingHappened(error) from error

    def serve(self, action, *arguments):
        try:
            status, result = 200, action(*arguments)
        except InProgress:
            status, result = 409, "this payment is in progress"
        except NothingHappened as error:
            status, result = 503, str(error)
        except (psycopg.Error, OSError) as error:
            status, result = 500, str(error)
        body = json.dumps(result).encode()
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def handle(self):
        # A client that has given up closes its connection.
        with contextlib.suppress(ConnectionError):
            super().handle()
        if self.db is not None:
            self.db.close()


host, port = listen.split(":")
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
