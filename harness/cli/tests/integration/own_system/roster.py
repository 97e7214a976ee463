"""A grow-only set on one node. Usage: roster.py HOST PORT DIRECTORY MODE"""

import itertools
import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

host, port, directory, mode = sys.argv[1:]
FILE = os.path.join(directory, "roster.log")
# These modes take a pause of so many seconds for a lost session, and start over.
SESSION_SECONDS = {"brief-session": 0.3, "long-session": 2.5}
lock = threading.Lock()
additions = itertools.count()


def watch_session(limit):
    while True:
        before = time.monotonic()
        time.sleep(0.02)
        if time.monotonic() - before > limit:
            with lock:
                open(FILE, "w").close()


def replace_empty_file():
    """Renames a synced file over the log, but does not sync the directory."""
    with lock, open(FILE, "a") as log:
        if log.tell() == 0:
            os.fsync(log.fileno())
            with open(f"{FILE}.new", "w") as new:
                os.fsync(new.fileno())
            os.rename(new.name, FILE)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        element = int(self.path[1:])
        if mode == "replaces":
            replace_empty_file()
        if mode != "drops" or next(additions) >= 3:
            with lock, open(FILE, "a") as log:
                print(element, file=log, flush=True)
                os.fsync(log.fileno())
        self.respond(None)

    def do_GET(self):
        with lock, open(FILE, "a+") as log:
            log.seek(0)
            elements = [int(line) for line in log]
        self.respond(elements)

    def respond(self, result):
        body = json.dumps(result).encode()
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        if os.environ.get("ROSTER_LOG") == "debug":
            super().log_message(*arguments)


if mode in SESSION_SECONDS:
    threading.Thread(target=watch_session, args=[SESSION_SECONDS[mode]], daemon=True).start()
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
