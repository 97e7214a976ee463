"""A store whose nodes share a directory. n1 leads, whatever happens to its links. Usage: ID LISTEN PEERS"""
import http.server, json, pathlib, sys

me, listen = sys.argv[1:3]

class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.wfile.write(b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def do_GET(self):
        file = pathlib.Path(self.path[1:])
        if self.path == "/status":
            self.answer(200, json.dumps({"leads": me == "n1"}).encode())
        elif file.exists():
            self.answer(200, file.read_bytes())
        else:
            self.answer(404, b"")

    def do_PUT(self):
        part = pathlib.Path(f"{me}.part")
        part.write_bytes(self.rfile.read(int(self.headers["Content-Length"])))
        part.rename(self.path[1:])
        self.answer(200, b"")

host, port = listen.split(":")
http.server.HTTPServer.request_queue_size = 128
http.server.HTTPServer((host, int(port)), Handler).serve_forever()
