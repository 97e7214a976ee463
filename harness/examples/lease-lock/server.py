"""Locks with leases. Usage: LISTEN wall|monotonic"""
import http.server, itertools, sys, threading, time

listen, clock = sys.argv[1:]
now = time.time if clock == "wall" else time.monotonic
LEASE_S = 0.5
leases, tokens, mutex = {}, itertools.count(1), threading.Lock()

def acquire(key):
    if key in leases and now() < leases[key][1]:
        return 409, "held"
    leases[key] = next(tokens), now() + LEASE_S
    return 200, str(leases[key][0])

def release(key, token):
    if key in leases and leases[key][0] == int(token):
        del leases[key]
    elif clock == "monotonic":
        return 409, "the lease has ended, and another client has taken the lock"
    # The buggy version assumes that a client finishes long before its lease expires.
    return 200, "released"

class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        _, action, *arguments = self.path.split("/")
        with mutex:
            status, body = {"acquire": acquire, "release": release}[action](*arguments)
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())

host, port = listen.split(":")
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
