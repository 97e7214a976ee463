"""A server with one counter, and the parts of a test for it. Usage: LISTEN VARIANT [STALE_READS]"""

import http.client
import http.server
import sys

import ordalia


class Client(ordalia.Client):
    def open(self, node):
        self.server = http.client.HTTPConnection(node.host, node.port)

    def invoke(self, op):
        self.server.request("GET", f"/{op.value or 0}")
        return int(self.server.getresponse().read())


class Workload(ordalia.Workload):
    def operations(self, rng):
        while True:
            yield ordalia.Op("add", rng.randint(1, 3))

    def final(self, keys):
        return [ordalia.Op("get")]


class Model(ordalia.Model):
    reads = ["get"]

    def init(self):
        return 0

    def step(self, total, op):
        total += op.value or 0
        return op.result == total, total


class Handler(http.server.BaseHTTPRequestHandler):
    total = 0
    reads = 0

    def do_GET(self):
        Handler.total += int(self.path[1:])
        if sys.argv[2] == "wraps":
            Handler.total %= 20
        Handler.reads += self.path == "/0"
        is_stale = sys.argv[2] == "lags" and self.path == "/0" and Handler.reads <= int(sys.argv[3])
        self.wfile.write(b"HTTP/1.0 200 -\r\n\r\n%d" % (0 if is_stale else Handler.total))


if __name__ == "__main__":
    host, port = sys.argv[1].split(":")
    http.server.HTTPServer((host, int(port)), Handler).serve_forever()
