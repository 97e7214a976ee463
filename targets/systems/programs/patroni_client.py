"""A client that runs serializable transactions at a node of PostgreSQL, if that node is a primary. Usage: HOST PORT

It reads one request from each line of its input, and prints one answer for each.
"""

import json
import sys

import psycopg
from psycopg.types.json import Jsonb

# The codes of errors. The outcome is unknown only after CRASH.
NOT_SUPPORTED = 10
UNAVAILABLE = 11
CRASH = 13
CONFLICT = 30

READ = "SELECT v FROM kv WHERE k = %s"
WRITE = "INSERT INTO kv VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
APPEND = "INSERT INTO kv VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = kv.v || excluded.v"
ADD = "INSERT INTO kv VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = to_jsonb(kv.v::numeric + excluded.v::numeric)"


def error(code, cause):
    return {"type": "error", "code": code, "text": str(cause)}


class Client:
    def __init__(self, host, port):
        self.host = host
        self.port = port
        self.connection = None

    def connect(self):
        # A standby is refused, because its reads may be stale.
        self.connection = psycopg.connect(
            host=self.host, port=self.port, user="postgres", target_session_attrs="read-write", autocommit=True
        )
        self.connection.execute("CREATE TABLE IF NOT EXISTS kv (k text PRIMARY KEY, v jsonb)")
        self.connection.isolation_level = psycopg.IsolationLevel.SERIALIZABLE

    def disconnect(self):
        if self.connection is not None:
            self.connection.close()
        self.connection = None

    def run_step(self, kind, key, value):
        """Runs one step of a transaction, and returns the step with its result."""
        if kind == "r":
            row = self.connection.execute(READ, [str(key)]).fetchone()
            return [kind, key, row[0] if row else None]
        if kind == "append":
            self.connection.execute(APPEND, [str(key), Jsonb([value])])
        elif kind == "add":
            self.connection.execute(ADD, [str(key), Jsonb(value)])
        else:
            self.connection.execute(WRITE, [str(key), Jsonb(value)])
        return [kind, key, value]

    def call(self, request):
        for step in request["txn"]:
            if step[0] not in ("r", "w", "append", "add"):
                return error(NOT_SUPPORTED, f"expected the step r, w, append or add, found {step[0]}")

        # The transaction has not been sent yet, so a failure here is definite.
        try:
            if self.connection is None:
                self.connect()
        except psycopg.Error as cause:
            self.disconnect()
            return error(UNAVAILABLE, cause)

        try:
            with self.connection.transaction():
                steps = [self.run_step(*step) for step in request["txn"]]
        except (psycopg.errors.SerializationFailure, psycopg.errors.DeadlockDetected) as cause:
            return error(CONFLICT, type(cause).__name__)
        except psycopg.Error as cause:
            self.disconnect()
            return error(CRASH, cause)
        return {"type": "txn_ok", "txn": steps}


def main():
    client = Client(*sys.argv[1:])
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        print(json.dumps(client.call(json.loads(line))), flush=True)


if __name__ == "__main__":
    main()
