"""A job queue in an SQLite file. Usage: client, or worker RUNS, where RUNS says how often job 5 takes effect"""

import json
import os
import sqlite3
import sys
import time

database = sqlite3.connect("jobs.db", timeout=30, isolation_level=None)
database.execute("PRAGMA synchronous = OFF")
database.execute("CREATE TABLE IF NOT EXISTS jobs (key, number, runs)")


def work(runs):
    while True:
        database.execute("UPDATE jobs SET runs = CASE WHEN number = 5 THEN ? ELSE 1 END WHERE runs IS NULL", [runs])
        time.sleep(0.05)


def respond(request):
    if request["type"] == "status":
        with open("probes", "a") as probes:
            print(os.getpid(), file=probes)
        return {"primary": True, "healthy": not os.path.exists("unhealthy")}
    if request["type"] == "submit":
        database.execute("INSERT INTO jobs VALUES (?, ?, NULL)", [request["key"], request["value"]])
        return {}
    jobs = database.execute("SELECT number, runs FROM jobs WHERE key = ?", [request["key"]]).fetchall()
    values = [number for number, runs in jobs for _ in range(runs or 0)]
    return {"values": values, "pending": [number for number, runs in jobs if runs is None]}


if sys.argv[1] == "worker":
    work(int(sys.argv[2]))
print(json.dumps({"type": "ready"}), flush=True)
for request in map(json.loads, sys.stdin):
    print(json.dumps({"type": request["type"] + "_ok", **respond(request)}), flush=True)
