"""Two or three nodes without a leader, which have the timing of a store and keep no data. Usage: ADDRESS PEERS DATA ID

A member serves while it reaches another member, or always if there are only two nodes.
A restarted node is a member again after it has reached all others for three seconds.
Only n1 is a member again at once, so a calibration must restart another node too.
"""

import os
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, peers, data, node = sys.argv[1:]
is_member = node == "n1" or not os.path.exists(f"{data}/started")
open(f"{data}/started", "w").close()
is_pair = "," not in peers
has_quorum = False
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def reaches_member(peer):
    try:
        direct.open(f"http://{peer}/member", timeout=0.5).close()
        return True
    except OSError:
        return False


def watch_peers():
    global has_quorum, is_member
    incomplete_at = time.monotonic()
    while True:
        time.sleep(0.05)
        reached = [reaches_member(peer) for peer in peers.split(",")]
        if not all(reached):
            incomplete_at = time.monotonic()
        if time.monotonic() - incomplete_at > 3:
            is_member = True
        has_quorum = is_member and (is_pair or any(reached))


class Handler(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, *_):
        pass

    def answer(self, status):
        self.send_response(status)
        self.send_header("Content-Length", 0)
        self.end_headers()

    def do_GET(self):
        if self.path == "/member":
            self.answer(200 if is_member else 503)
        else:
            self.answer(404 if has_quorum else 503)

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        is_replicated = has_quorum and (is_pair or any(reaches_member(peer) for peer in peers.split(",")))
        self.answer(200 if is_replicated else 503)


threading.Thread(target=watch_peers, daemon=True).start()
host, port = address.split(":")
ThreadingHTTPServer.handle_error = lambda *_: None
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
