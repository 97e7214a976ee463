"""A key-value store on one node that never syncs its log. Usage: unsynced.py HOST PORT DIRECTORY FILE"""

import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

host, port, directory, name = sys.argv[1:]
log = open(os.path.join(directory, name), "a+")
log.seek(0)
values = dict(line.split() for line in log if line.endswith("\n"))
# This file keeps the data directory in use, wherever the log is.
activity = open(os.path.join(directory, "activity"), "a")


class Handler(BaseHTTPRequestHandler):
    def do_PUT(self):
        values[self.path] = self.rfile.read(int(self.headers["Content-Length"])).decode()
        print(self.path, values[self.path], file=log, flush=True)
        print("put", file=activity, flush=True)
        self.respond(200, "")

    def do_GET(self):
        self.respond(200 if self.path in values else 404, values.get(self.path, ""))

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())


HTTPServer((host, int(port)), Handler).serve_forever()
