"""A store that rewrites its whole file for each write. Usage: LISTEN DATA in-place|unsafe-setup|hangs|rename|registered|slow-restart"""

import http.server
import json
import os
import sys
import time

listen, data, update = sys.argv[1:]
os.chdir(data)
values = json.loads(open("state").read() or "{}") if os.path.exists("state") else {}

if update == "slow-restart" and values:
    time.sleep(2)

# A registered node refuses to start without the data that it had.
if update == "registered" and not os.path.exists("manifest"):
    open("../registration", "x").close()

# The first start creates a manifest, which later starts parse.
if not os.path.exists("manifest"):
    with open("manifest" if update in ("in-place", "unsafe-setup", "hangs") else "manifest.tmp", "w") as manifest:
        manifest.write('{"format": ')
        manifest.flush()
        manifest.write("1}")
    os.rename(manifest.name, "manifest")
while update == "hangs" and not open("manifest").read().endswith("}"):
    time.sleep(1)
json.load(open("manifest"))


def save():
    with open("state" if update == "in-place" else "state.tmp", "w") as file:
        file.write(json.dumps(values))
    if update != "in-place":
        os.rename("state.tmp", "state")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        length = int(self.headers["Content-Length"])
        if len(body := self.rfile.read(length)) == length:
            values[self.path] = body.decode()
            save()
            self.do_GET()

    def do_GET(self):
        body = values.get(self.path, "")
        self.wfile.write(f"HTTP/1.0 {200 if body else 404} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


host, port = listen.split(":")
http.server.HTTPServer.request_queue_size = 128
http.server.HTTPServer((host, int(port)), Handler).serve_forever()
