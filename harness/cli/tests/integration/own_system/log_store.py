"""One node that keeps its keys in a log. Usage: ADDRESS DATA MODE

MODE is "correct", or one of these:
- "refuse-large": responds with an error to a large value.
- "read-only": responds with an error to every write.
- "crash-large": aborts on a large value.
- "skip-oldest": skips the oldest record of its log when it restarts.
- "hang": accepts connections after a restart, but never responds.
- "stuck-key": never responds to writes to its first key, except for the first one.
- "broken-key": responds with an error to the writes to its first key, once that has had five.
- "write-once": the same, once that has had one.
- "locked-key": like "broken-key", with a conflict as the error.
- "tight-key": responds with an error if the value of its first key would grow, once that has had five writes.
- "slow-key": like "stuck-key", until the node is four seconds old.
- "wears-out": acknowledges but drops writes once its keys have numbers more than 500 apart, which takes two tests.
- "fills-up": is out of space from then on.
- "closes": refuses new keys from then on.
- "breaks": responds with an error to every write from then on.
- "loses-cas": responds with an error to every cas that matches from then on.
- "compacts": drops the overwritten keys of earlier tests at each write from then on.
- "forgets": drops all keys between two tests, which it tells by their run directories.
- "freezes": never responds to a write until it has restarted.
- "small": is out of space once its log has 200 records.
- "sluggish-key": takes two seconds for each write to its first key, except for the first one.
"""

import collections
import glob
import os
import re
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, data, mode = sys.argv[1:]
is_restart = os.path.exists(f"{data}/log")
lock = threading.Lock()
log = open(f"{data}/log", "a+")
log.seek(0)
records = [line[:-1].split(" ", 1) for line in log if line.endswith("\n")]
values = dict(records[1:] if mode == "skip-oldest" else records)
if mode == "hang" and is_restart:
    lock.acquire()
started = time.monotonic()
writes = collections.Counter()
runs = set()


def number(key):
    return int(re.search(r"\d+$", key)[0])


def is_worn(path):
    numbers = [number(key) for key in [path, *values, *writes]]
    return max(numbers) - min(numbers) > 500


class Handler(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, *_):
        pass

    def respond(self, status, body=""):
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())

    def parse_request(self):
        with lock:
            if mode == "forgets" and (begun := set(glob.glob("results/*/*/run.json")) - runs):
                runs.update(begun)
                values.clear()
        return super().parse_request()

    def do_DELETE(self):
        with lock:
            if self.path in values and mode == "breaks" and is_worn(self.path):
                return self.respond(503)
            self.respond(404 if values.pop(self.path, None) is None else 200)

    def do_GET(self):
        with lock:
            self.respond(200 if self.path in values else 404, values.get(self.path, ""))

    def do_POST(self):
        old, new = self.rfile.read(int(self.headers["Content-Length"])).decode().split(" ")
        with lock:
            if values.get(self.path) != old:
                return self.respond(412 if self.path in values else 404)
            if mode == "loses-cas" and is_worn(self.path):
                return self.respond(503)
            print(self.path, new, file=log, flush=True)
            values[self.path] = new
            self.respond(200)

    def do_PUT(self):
        length = int(self.headers["Content-Length"])
        value = self.rfile.read(length).decode()
        if len(value) < length:
            return
        if length > 2000 and mode == "crash-large":
            os.abort()
        if mode == "read-only" or (length > 2000 and mode == "refuse-large"):
            return self.respond(503)
        if mode == "freezes" and not is_restart:
            threading.Event().wait()
        is_blocked = mode == "stuck-key" or (mode == "slow-key" and time.monotonic() < started + 4)
        if is_blocked and self.path == next(iter(values), None):
            threading.Event().wait()
        if mode == "sluggish-key" and self.path == next(iter(values), None):
            time.sleep(2)
        with lock:
            is_first = self.path == next(iter(values), None)
            if is_first and writes[self.path] >= {"broken-key": 5, "write-once": 1}.get(mode, float("inf")):
                return self.respond(503)
            if is_first and writes[self.path] >= 5 and mode == "locked-key":
                return self.respond(409)
            if is_first and writes[self.path] >= 5 and mode == "tight-key" and length > len(values[self.path]):
                return self.respond(503)
            if mode == "closes" and self.path not in values and is_worn(self.path):
                return self.respond(503)
            if mode == "breaks" and is_worn(self.path):
                values["/broken/0"] = values["/broken/9999"] = ""
                return self.respond(503)
            if mode == "wears-out" and is_worn(self.path):
                return self.respond(200)
            if (mode == "fills-up" and is_worn(self.path)) or (mode == "small" and len(records) + writes.total() >= 200):
                return self.respond(507, "no space left on device")
            if mode == "compacts":
                for key in [key for key in values if writes[key] > 1 and number(key) < number(self.path) - 500]:
                    del values[key]
            print(self.path, value, file=log, flush=True)
            values[self.path] = value
            writes[self.path] += 1
            self.respond(200)


host, port = address.split(":")
ThreadingHTTPServer.handle_error = lambda *_: None
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
