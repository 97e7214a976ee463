"""A client that runs serializable transactions at a node of PostgreSQL, if that node is a primary. Usage: HOST PORT

It reads one request from each line of its input, and prints one answer for each.
"""

import contextlib
import json
import sys

# Version 3 takes several times as long to import.
import psycopg2
import psycopg2.errors

# The codes of errors. The outcome is unknown only after CRASH.
NOT_SUPPORTED = 10
UNAVAILABLE = 11
CRASH = 13
CONFLICT = 30

REPLICATES = "SELECT NOT pg_is_in_recovery() OR EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')"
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
        self.is_primary = False

    def execute(self, statement, *parameters):
        """Runs a statement, and returns its first value if it has any."""
        with self.connection.cursor() as cursor:
            cursor.execute(statement, parameters)
            row = cursor.description and cursor.fetchone()
        return row[0] if row else None

    def connect(self):
        if self.connection is None:
            self.connection = psycopg2.connect(host=self.host, port=self.port, user="postgres")
            self.connection.autocommit = True

    def prepare(self):
        """Connects, and finds out whether the node is a primary. It then remains one as long as the connection lasts."""
        self.connect()
        # The connection to a standby is kept, because each new one costs the server a process.
        if not self.is_primary and not self.execute("SELECT pg_is_in_recovery()"):
            self.execute("CREATE TABLE IF NOT EXISTS kv (k text PRIMARY KEY, v jsonb)")
            self.connection.set_session(isolation_level="SERIALIZABLE", autocommit=False)
            self.is_primary = True

    def disconnect(self):
        if self.connection is not None:
            self.connection.close()
        self.connection = None
        self.is_primary = False

    def run_step(self, kind, key, value):
        """Runs one step of a transaction, and returns the step with its result."""
        if kind == "r":
            return [kind, key, self.execute(READ, str(key))]
        if kind == "append":
            self.execute(APPEND, str(key), json.dumps([value]))
        else:
            self.execute(ADD if kind == "add" else WRITE, str(key), json.dumps(value))
        return [kind, key, value]

    def has_successor(self):
        """In synchronous mode, Patroni promotes a standby only once it has recorded it, seconds after PostgreSQL uses it."""
        if not self.execute("SHOW synchronous_standby_names"):
            return True
        # Most clients never probe, and this import would slow down their start.
        import http.client

        with contextlib.closing(http.client.HTTPConnection(self.execute("SHOW patroni.api"))) as api:
            api.request("GET", "/cluster")
            return any(member["role"] == "sync_standby" for member in json.load(api.getresponse())["members"])

    def probe(self):
        """Reports whether the node is a primary or a standby that receives its log, in a cluster that can fail over."""
        try:
            self.connect()
            return {"type": "replicates_ok", "replicates": self.execute(REPLICATES) and self.has_successor()}
        except (psycopg2.Error, OSError, ValueError, KeyError) as cause:
            self.disconnect()
            return error(UNAVAILABLE, cause)

    def call(self, request):
        if request["type"] == "replicates":
            return self.probe()
        for step in request["txn"]:
            if step[0] not in ("r", "w", "append", "add"):
                return error(NOT_SUPPORTED, f"expected the step r, w, append or add, found {step[0]}")

        # The transaction has not been sent yet, so a failure here is definite.
        try:
            self.prepare()
        except psycopg2.Error as cause:
            self.disconnect()
            return error(UNAVAILABLE, cause)
        # A standby is refused, because its reads may be stale.
        if not self.is_primary:
            return error(UNAVAILABLE, "the node is a standby")

        try:
            with self.connection:
                steps = [self.run_step(*step) for step in request["txn"]]
        except (psycopg2.errors.SerializationFailure, psycopg2.errors.DeadlockDetected) as cause:
            return error(CONFLICT, type(cause).__name__)
        except psycopg2.Error as cause:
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
