"""An object store with the conditional puts of S3. Usage: LISTEN DATA VARIANT

The variant "racy" has the bug: it tests the condition, receives the object, and only then takes the lock."""

import hashlib, http.server, pathlib, sys, threading, time

listen, data, variant = sys.argv[1:]
lock = threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self, status, body=b""):
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def file(self):
        return pathlib.Path(data, self.path.replace("/", "-"))

    def is_met(self):
        if not self.file().exists():
            return "If-Match" not in self.headers
        etag = '"%s"' % hashlib.md5(self.file().read_bytes()).hexdigest()
        return "If-None-Match" not in self.headers and self.headers.get("If-Match", etag) == etag

    def do_GET(self):
        self.respond(200, self.file().read_bytes()) if self.file().exists() else self.respond(404)

    def do_PUT(self):
        was_met = self.is_met()
        body = self.rfile.read(int(self.headers["Content-Length"]))
        time.sleep(0.02)  # A large object takes its time.
        with lock:
            is_met = was_met if variant == "racy" else self.is_met()
            if is_met:
                pathlib.Path(data, "new").write_bytes(body)
                pathlib.Path(data, "new").rename(self.file())
        self.respond(200 if is_met else 412)


host, port = listen.split(":")
http.server.ThreadingHTTPServer.request_queue_size = 128
http.server.ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
