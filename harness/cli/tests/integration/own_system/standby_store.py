"""A store whose nodes share one log. The node that holds the log's file lock is the primary, and the others wait for it.

Usage: standby_store.py NODE ADDRESS DATA DEFECT, where DEFECT is `none` or one of these:

  errors=P       each request fails with probability P
  no-failover=P  with probability P, only n1 ever becomes the primary of a cluster
  slow=P         with probability P, a cluster takes ten times as long for each request
  lose=N         a new primary loses the N oldest writes
"""

import fcntl
import os
import socketserver
import sys
import threading
import time

node, address, data, defect = sys.argv[1:]
defect, _, amount = defect.partition("=")
shared = os.path.dirname(os.path.dirname(os.path.abspath(data)))
log = open(f"{shared}/shared.log", "a+")
lock = threading.Lock()
values = None


def random_fraction():
    return int.from_bytes(os.urandom(2), "big") / 65536


def cluster_has(name):
    """Returns whether this cluster has an intermittent defect. All nodes read the first sample that any of them wrote."""
    with open(f"{shared}/samples", "a+") as samples:
        print(random_fraction(), file=samples, flush=True)
        samples.seek(0)
        return defect == name and float(samples.readline()) < float(amount)


def become_primary():
    global values
    fcntl.flock(log, fcntl.LOCK_EX)
    log.seek(0)
    lost = int(amount) if defect == "lose" else 0
    values = dict(line.split(" ", 1) for line in log.read().splitlines()[lost:])


def respond(method, path, body):
    if path == "/role":
        return 200, "standby" if values is None else "primary"
    if values is None:
        return 503, "standby"
    time.sleep(service_time)
    if defect == "errors" and random_fraction() < float(amount):
        return 500, "internal error"
    with lock:
        if method == "PUT":
            os.write(log.fileno(), f"{path} {body}\n".encode())
            values[path] = body
        return (200, values[path]) if path in values else (404, "")


class Handler(socketserver.StreamRequestHandler):
    # `http.server` takes several times as long to import.
    def handle(self):
        for request in self.rfile:
            method, path, _ = request.decode().split()
            length = 0
            while header := self.rfile.readline().strip().lower():
                if header.startswith(b"content-length:"):
                    length = int(header.split(b":")[1])
            body = self.rfile.read(length)
            if len(body) < length:
                return
            status, text = respond(method, path, body.decode())
            self.wfile.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


service_time = 0.05 if cluster_has("slow") else 0.005
if node == "n1" or not cluster_has("no-failover"):
    threading.Thread(target=become_primary, daemon=True).start()
host, port = address.rsplit(":", 1)
Server((host, int(port)), Handler).serve_forever()
