"""An HTTP key-value store with a choice of storage backends. Usage: store.py HOST:PORT DATA {ok,bad}-BACKEND

Each backend reaches the disk through different system calls. In `ok` mode, a write is durable before it is acknowledged. In
`bad` mode, a required sync is missing, so a simulated power loss must not leave the verdict valid.
"""

import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import engines
import files
import logs

BACKENDS = {**engines.BACKENDS, **files.BACKENDS, **logs.BACKENDS}


class Server(ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, address, backend):
        super().__init__(address, Handler)
        self.backend = backend
        self.lock = threading.Lock()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        with self.server.lock:
            value = self.server.backend.get(self.path[1:])
        self.respond(404 if value is None else 200, value or b"")

    def do_PUT(self):
        length = int(self.headers["Content-Length"])
        value = self.rfile.read(length)
        if len(value) < length:  # The client disconnected mid-request.
            return
        with self.server.lock:
            self.server.backend.put(self.path[1:], value)
        self.respond(200, b"")

    def respond(self, status, body):
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def main():
    listen, data, mode = sys.argv[1:]
    host, port = listen.rsplit(":", 1)
    safety, name = mode.split("-", 1)
    os.chdir(data)
    Server((host, int(port)), BACKENDS[name](durable=safety == "ok")).serve_forever()


if __name__ == "__main__":
    main()
