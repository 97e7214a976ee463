"""A Maelstrom program whose nodes share one SQLite file. It is correct unless its argument names a defect."""

import json
import os
import sqlite3
import sys

defect = sys.argv[1]
marker = os.path.join(os.environ["ORDALIA_DATA"], "started")
restarted = os.path.exists(marker)
os.makedirs(os.environ["ORDALIA_DATA"], exist_ok=True)
open(marker, "w").close()
db = sqlite3.connect("shared.db", timeout=60, isolation_level=None)
db.execute("pragma synchronous = off")
db.execute("create table if not exists kv (k primary key, v)")


def transact(steps):
    db.execute("begin immediate")
    for step in steps:
        verb, key, value = step
        row = db.execute("select v from kv where k = ?", [key]).fetchone()
        old = row and json.loads(row[0])
        if verb == "r":
            step[2] = None if defect == "blind-readers" and all(step[0] == "r" for step in steps) else old
        elif old is None or defect != "keeps-first":
            db.execute("replace into kv values (?, ?)", [key, json.dumps((old or []) + [value] if verb == "append" else value)])
    db.execute("rollback" if defect == "forgets" or defect == "forgets-after-restart" and restarted else "commit")
    return {"type": "txn_ok", "txn": steps}


def answer(node, body):
    if body["type"] == "init":
        return {"type": "init_ok"}
    if defect == "n2-hangs" and node == "n2" or defect == "hangs-after-restart" and restarted:
        return None
    if defect == "refuses-after-restart" and restarted or defect == "only-n1-serves" and node != "n1":
        return {"type": "error", "code": 11, "text": "not now"}
    writes = any(step[0] != "r" for step in body["txn"])
    is_long = len(body["txn"]) > 1
    aborts_long = defect == "aborts-long" or defect == "aborts-long-after-restart" and restarted
    if writes and defect == "aborts-four-steps-after-restart" and restarted and len(body["txn"]) > 3:
        return {"type": "error", "code": 30, "text": "conflict"}
    if writes and (defect == "aborts" or aborts_long and is_long or defect == "read-only-after-restart" and restarted):
        return {"type": "error", "code": 30, "text": "conflict"}
    return transact(body["txn"])


for message in map(json.loads, sys.stdin):
    if body := answer(message["dest"], message["body"]):
        body["in_reply_to"] = message["body"]["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
