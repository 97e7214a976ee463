"""Echoes, and reports a role, a term, a commit index and a state. Usage: ID LISTEN DATA FLAW

Its clients never notice a flaw: only its status shows one."""
import http.server, json, pathlib, sys

me, listen, data, flaw = sys.argv[1:]
started, is_restarted = pathlib.Path(data, "started"), pathlib.Path(data, "started").exists()
started.touch()
echoes = 0

def status():
    # These flaws begin with the load, because the cluster must be healthy before it.
    is_flawed = lambda name: flaw == name and me == "n2" and 5 < echoes
    return {
        "leads": me == "n1" or is_flawed("two-leaders") and echoes < 40,
        "term": 1 if flaw == "forgets-term" and is_restarted else 7,
        "commit": 0 if is_flawed("falls") and echoes > 30 else echoes,
        "state": "applied=9 hash=" + ("beef" if flaw == "diverges" and me == "n2" else "cafe"),
    }

class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, body):
        self.wfile.write(b"HTTP/1.%d 200 -\r\nContent-Length: %d\r\n\r\n%s" % (not self.close_connection, len(body), body))

    def do_GET(self):
        # This server has one thread, so a status connection that the harness kept open would block it.
        self.close_connection = False
        self.answer(json.dumps(status()).encode())

    def do_POST(self):
        global echoes
        echoes += 1
        if me == "n2" and echoes % 10 == 0:
            print("took a snapshot", flush=True)
        self.answer(self.rfile.read(int(self.headers["Content-Length"])))

host, port = listen.split(":")
http.server.HTTPServer.request_queue_size = 128
http.server.HTTPServer((host, int(port)), Handler).serve_forever()
