"""A store with asynchronous replication, so a failover loses writes. Usage: ID ADDRESS PEERS DATA TIMEOUT

The backups copy the log of the primary. One that has not reached a primary for TIMEOUT seconds takes over.
"""

import http.client
import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

name, address, peers, data, timeout = sys.argv[1:]
lock = threading.Lock()
log, values = [], {}
epoch = 0
is_first_start = not os.path.exists(f"{data}/started")
is_primary = name == "n1" and is_first_start
open(f"{data}/started", "w").close()


def ask(peer, path):
    connection = http.client.HTTPConnection(peer, timeout=0.3)
    try:
        connection.request("GET", path)
        return json.load(connection.getresponse())
    except (OSError, ValueError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def replicate():
    global epoch, is_primary
    heard = time.monotonic()
    while True:
        time.sleep(0.05)
        for peer in peers.split(","):
            answer = ask(peer, f"/log/{epoch}/{len(log)}")
            if answer and answer["primary"] and answer["epoch"] >= epoch + is_primary:
                with lock:
                    if answer["epoch"] != epoch:
                        log.clear()
                        values.clear()
                    log.extend(answer["entries"])
                    values.update(answer["entries"])
                    epoch, is_primary, heard = answer["epoch"], False, time.monotonic()
        if not is_primary and time.monotonic() - heard > float(timeout):
            epoch, is_primary = epoch + 1, True


class Handler(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, *_):
        pass

    def answer(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        _, what, *parts = self.path.split("/")
        with lock:
            if what == "role":
                self.answer(200, "primary" if is_primary else "backup")
            elif what == "log":
                known = int(parts[1]) if int(parts[0]) == epoch else 0
                self.answer(200, {"primary": is_primary, "epoch": epoch, "entries": log[known:] if is_primary else []})
            elif not is_primary:
                self.answer(503, "a backup")
            else:
                self.answer(200 if parts[0] in values else 404, values.get(parts[0]))

    def do_PUT(self):
        value = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        key = self.path.split("/")[2]
        with lock:
            if is_primary:
                log.append([key, value])
                values[key] = value
            self.answer(200 if is_primary else 503, None)


print(name, "is starting", flush=True)
threading.Thread(target=replicate, daemon=True).start()
host, port = address.split(":")
ThreadingHTTPServer.handle_error = lambda *_: None
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
