"""Nodes that share their registers through files. n2 refuses all writes after its 30th. Usage: ID CLIENT DIRECTORY"""

import http.server
import os
import pathlib
import sys

name, client, directory = sys.argv[1:]
os.chdir(directory)
writes = 0


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body=b""):
        self.wfile.write(b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def do_GET(self):
        file = pathlib.Path("." + self.path)
        if not file.is_file():
            return self.respond(404)
        self.respond(200, file.read_bytes())

    def do_PUT(self):
        global writes
        value = self.rfile.read(int(self.headers["Content-Length"]))
        writes += 1
        if name == "n2" and writes > 30:
            return self.respond(503)
        temporary = pathlib.Path(f"{name}.new")
        temporary.write_bytes(value)
        temporary.rename("." + self.path)
        self.respond(200)


host, port = client.split(":")
http.server.HTTPServer.request_queue_size = 128
http.server.HTTPServer((host, int(port)), Handler).serve_forever()
