"""An in-memory HTTP store. It is correct unless FLAW names a defect. Usage: LISTEN FLAW"""

import http.server
import json
import signal
import sys

listen, flaw = sys.argv[1:]
values = {}
resumptions = []
signal.signal(signal.SIGCONT, lambda *_: resumptions.append(True))


def execute(verb, key, value):
    if verb == "append":
        values[key] = values.get(key, []) + [value[:100] if flaw == "truncates" else value]
    return values.get(key)


def respond(method, key, body):
    if resumptions and flaw == "stuck-after-pause":
        return 500, "stuck"
    if key == "txn":
        return 200, {"results": [execute(*step) for step in body["steps"]]}
    if method == "PUT":
        values[key] = body
    elif key not in values:
        return 404, None
    elif method == "GET" and key == "k1" and flaw == "corrupt":
        return 500, "database disk image is malformed"
    elif method == "DELETE" and flaw != "keeps-deleted":
        del values[key]
    elif method == "POST":
        if values[key] != body[0] and flaw != "blind-cas":
            return 412, None
        values[key] = body[1]
    return 200, values.get(key)


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, result = respond(self.command, self.path[1:], json.loads(body or "null"))
        text = json.dumps(result)
        self.wfile.write(f"HTTP/1.0 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    do_GET = do_PUT = do_POST = do_DELETE = serve


host, port = listen.split(":")
http.server.HTTPServer((host, int(port)), Handler).serve_forever()
