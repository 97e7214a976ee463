"""A lock server with leases of 20 s, and sessions that time out after 60 s. Usage: LISTEN FLAW [PORT of another server]"""

import http.server
import pathlib
import socket
import sys
import threading
import time

listen, flaw, *other = sys.argv[1:]
LEASE_S = {"short-lease": 5, "no-lease": 0}.get(flaw, 20)
SESSION_S = 60
leases = {}
mutex = threading.Lock()
has_clock = "\n70000000-" in pathlib.Path("/proc/self/maps").read_text()
hangs = flaw == "hangs" or (flaw == "hangs-if-compressed" and has_clock)
first_request = []


def report(what, wait):
    start = time.time()
    wait()
    print(what, "ended after", int(time.time() - start), flush=True)


def idle_session():
    end, _peer = socket.socketpair()
    end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, SESSION_S.to_bytes(16, "little"))
    try:
        end.recv(1)
    except BlockingIOError:
        return


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        _, action, key, *token = self.path.split("/")
        with mutex:
            first_request.append(time.monotonic())
            now = time.monotonic()
            if hangs and now > first_request[0] + 1:
                threading.Event().wait()
            holder, end = leases.get(key, (0, 0))
            status = 200
            if action == "acquire" and now >= end:
                holder += 1
                leases[key] = holder, now + LEASE_S
            elif action == "release" and token == [str(holder)]:
                leases[key] = holder, 0
            else:
                status = 409
        body = str(holder)
        self.wfile.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


for port in other:
    socket.create_connection(("127.0.0.1", int(port)))
threading.Thread(target=report, args=("lease", lambda: threading.Event().wait(LEASE_S)), daemon=True).start()
threading.Thread(target=report, args=("session", idle_session), daemon=True).start()
host, port = listen.split(":")
http.server.ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
