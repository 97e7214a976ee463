"""A store with the HTTP interface of Consul: `indexed.py HOST PORT [tls] [basic | bearer] [rewrites] [restarts]`.

With `tls` it demands a client certificate. With `basic` or `bearer` it demands the secret in right.txt, and quotes a wrong one.
With `rewrites`, every other read is followed by a write of the same value. A read with `?keyed` answers `{KEY: ENTRY}`.
With `restarts`, each key counts its own versions, from 1 after a delete, and a cas is delayed.
"""

import base64
import itertools
import json
import ssl
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlparse

host, port, *modes = sys.argv[1:]
entries, indexes, reads, lock = {}, itertools.count(100), itertools.count(), threading.Lock()
expected = None
if "basic" in modes:
    expected = "Basic " + base64.b64encode(b"alice:" + open("right.txt", "rb").read().strip()).decode()
if "bearer" in modes:
    expected = "Bearer " + open("right.txt").read().strip()


class Handler(BaseHTTPRequestHandler):
    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urlparse(self.path)
        key, query = url.path.split("/")[-1], parse_qs(url.query, keep_blank_values=True)
        if "restarts" in modes and "cas" in query:
            time.sleep(0.05)
        with lock:
            if self.headers.get("Authorization") != expected:
                status, answer = 401, f"unknown: {self.headers.get('Authorization')}"
            elif key == "health":
                status, answer = 200, "ok"
            elif self.command == "DELETE":
                status, answer = 200, bool(entries.pop(key, None))
            else:
                status, answer = read(key, query) if self.command == "GET" else write(key, query, body)
        text = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_PUT = do_DELETE = serve


def read(key, query):
    if key not in entries:
        return 404, None
    entry = dict(entries[key])
    if "rewrites" in modes and next(reads) % 2:
        entries[key]["ModifyIndex"] = next(indexes)
    return 200, {key: entry} if "keyed" in query else [entry]


def write(key, query, body):
    if "cas" in query and int(query["cas"][0]) != entries.get(key, {}).get("ModifyIndex"):
        return 200, False
    version = entries.get(key, {}).get("ModifyIndex", 0) + 1 if "restarts" in modes else next(indexes)
    entries[key] = {"ModifyIndex": version, "Value": base64.b64encode(body).decode()}
    return 200, True


ThreadingHTTPServer.request_queue_size = 128
server = ThreadingHTTPServer((host, int(port)), Handler)
if "tls" in modes:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="ca.pem")
    context.load_cert_chain("server.pem", "server.key")
    context.verify_mode = ssl.CERT_REQUIRED
    server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
