"""A store whose nodes send each write to their peers, which ignore it. Usage: ADDRESS PEERS MODE

The copies carry the password in `password.txt`, every response sets a cookie, and the headers of requests are logged.
MODE is "plain", or one of these:
- "huge": a read of a written key returns a megabyte.
- "guarded": a request must have the key in $API_KEY, and a read of a written key returns that key.
"""

import os
import sys
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

address, peers, mode = sys.argv[1:]
password = Path("password.txt").read_text()
values: dict[str, str] = {}


class Handler(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, format: str, *args: object) -> None:
        if self.command != "POST":
            print(self.headers, flush=True)

    def respond(self, status: int, body: str = "") -> None:
        if mode == "guarded" and self.headers["X-Api-Key"] != os.environ["API_KEY"]:
            status, body = 401, ""
        self.send_response(status)
        self.send_header("Set-Cookie", "session=biscuit")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def body(self) -> bytes:
        return self.rfile.read(int(self.headers["Content-Length"]))

    def do_GET(self) -> None:
        if self.path not in values:
            self.respond(404)
        elif mode == "huge":
            self.respond(200, "x" * 1_000_000)
        else:
            self.respond(200, os.environ["API_KEY"] if mode == "guarded" else values[self.path])

    def do_PUT(self) -> None:
        value = self.body()
        values[self.path] = value.decode()
        for peer in filter(None, peers.split(",")):
            copy = urllib.request.Request(f"http://{peer.split('=')[1]}{self.path}", value, {"X-Password": password})
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(copy).close()
        self.respond(200)

    def do_POST(self) -> None:
        self.body()
        self.respond(200)


host, port = address.split(":")
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
