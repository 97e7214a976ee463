"""A durable counter service and its client, each with an optional bug. Arguments: server|client ADDRESS DATA FLAW"""

import json
import os
import signal
import socket
import socketserver
import sys
import threading
import time

MODE, ADDRESS, DATA, FLAW = sys.argv[1:]
HOST, PORT = ADDRESS.split(":")
LOG = f"{DATA}/log"
# The error code for an operation that may have taken effect.
INDEFINITE = 13

lock = threading.Lock()
totals = {}
has_served = False


def apply(request):
    key = str(request["key"])
    totals[key] = totals.get(key, 0) + request.get("delta", 0)
    return totals[key]


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        global has_served
        for line in self.rfile:
            request = json.loads(line)
            with lock, open(LOG, "ab") as log:
                has_served = True
                log.write(line)
                response = {"type": request["type"] + "_ok", "value": apply(request)}
            self.wfile.write(json.dumps(response).encode() + b"\n")


def shut_down(*_):
    with lock:
        # Shutting down takes a moment, which a wrapper script must not cut short.
        time.sleep(0.1)
        # The bug: a process that has served nothing believes that it has nothing to keep.
        if FLAW == "idle-shutdown" and not has_served and totals:
            os.remove(LOG)
        os._exit(0)


def serve():
    if os.path.exists(LOG):
        for line in open(LOG):
            apply(json.loads(line))
    signal.signal(signal.SIGTERM, signal.SIG_IGN if FLAW == "no-shutdown" else shut_down)
    signal.signal(signal.SIGUSR1, shut_down)
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer((HOST, int(PORT)), Handler).serve_forever()


def run_client():
    print(json.dumps({"type": "ready"}), flush=True)
    stream = None
    for request in sys.stdin:
        response = None
        # The bug: a request is sent again although it may have taken effect.
        for _ in range(2 if FLAW == "blind-retry" else 1):
            try:
                stream = stream or socket.create_connection((HOST, int(PORT))).makefile("rw")
                print(request, end="", file=stream, flush=True)
                response = json.loads(stream.readline())
                break
            except (OSError, ValueError):
                stream = None
        print(json.dumps(response or {"type": "error", "code": INDEFINITE, "text": "no response"}), flush=True)


serve() if MODE == "server" else run_client()
