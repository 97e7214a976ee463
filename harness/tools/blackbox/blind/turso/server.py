"""Executes transactions on a Turso database, which arrive as Maelstrom messages over TCP. Usage: DATA ADDRESS"""

import asyncio
import functools
import json
import sys
from typing import Any

import turso

# Ordalia's error code for an unknown outcome.
CRASH = 13


class Database:
    def __init__(self, path: str) -> None:
        self.connection = turso.connect(path, isolation_level=None)
        self.query("PRAGMA synchronous = FULL")
        self.query("CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v TEXT NOT NULL)")

    def query(self, sql: str, *values: object) -> Any:
        return self.connection.execute(sql, [json.dumps(value) for value in values]).fetchall()

    def step(self, function: str, key: object, argument: Any) -> list[Any]:
        rows = self.query("SELECT v FROM kv WHERE k = ?", key)
        old = json.loads(rows[0][0]) if rows else None
        if function == "r":
            return [function, key, old]
        new = argument
        if function == "append":
            new = [*(old or []), argument]
        elif function == "add":
            new = (old or 0) + argument
        self.query("INSERT OR REPLACE INTO kv VALUES (?, ?)", key, new)
        return [function, key, argument]

    def transact(self, steps: list[Any]) -> dict[str, Any]:
        try:
            self.query("BEGIN")
            results = [self.step(*step) for step in steps]
            self.query("COMMIT")
            return {"type": "txn_ok", "txn": results}
        except turso.Error as cause:
            self.connection.rollback()
            return {"type": "error", "code": CRASH, "text": repr(cause)}


async def serve(database: Database, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        async for line in reader:
            message = json.loads(line)
            body = database.transact(message["body"]["txn"]) | {"in_reply_to": message["body"]["msg_id"]}
            writer.write(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}).encode() + b"\n")
    finally:
        writer.close()


async def main(data: str, address: str) -> None:
    database = Database(f"{data}/kv.db")
    host, port = address.rsplit(":", 1)
    server = await asyncio.start_server(functools.partial(serve, database), host, int(port))
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
