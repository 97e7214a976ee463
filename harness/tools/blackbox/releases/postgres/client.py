"""Runs serializable transactions on a table of lists. Usage: HOST PORT"""

import json
import sys

import psycopg2
from psycopg2.extensions import TransactionRollbackError

# Ordalia's error codes. The outcome is unknown only after CRASH.
UNAVAILABLE = 11
CRASH = 13
CONFLICT = 30

READ = "SELECT v FROM lists WHERE k = %s"
APPEND = "INSERT INTO lists VALUES (%s, %s) ON CONFLICT (k) DO UPDATE SET v = lists.v || excluded.v"


def error(code, cause):
    return {"type": "error", "code": code, "text": str(cause).partition("\n")[0]}


def apply(cursor, step):
    function, key, element = step
    if function == "r":
        cursor.execute(READ, [str(key)])
        row = cursor.fetchone()
        return [function, key, row[0] if row else []]
    cursor.execute(APPEND, [str(key), json.dumps([element])])
    return step


class Client:
    def __init__(self, host, port):
        self.parameters = {"host": host, "port": port, "user": "postgres"}
        self.connection = None

    def transact(self, steps):
        if self.connection is None:
            try:
                self.connection = psycopg2.connect(**self.parameters)
            except psycopg2.Error as cause:
                return error(UNAVAILABLE, cause)
            self.connection.set_session(isolation_level="SERIALIZABLE")
        try:
            with self.connection, self.connection.cursor() as cursor:
                results = [apply(cursor, step) for step in steps]
            return {"type": "txn_ok", "txn": results}
        except TransactionRollbackError as cause:
            return error(CONFLICT, cause)
        except psycopg2.Error as cause:
            self.connection.close()
            self.connection = None
            return error(CRASH, cause)


def main():
    client = Client(*sys.argv[1:])
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        print(json.dumps(client.transact(json.loads(line)["txn"])), flush=True)


if __name__ == "__main__":
    main()
