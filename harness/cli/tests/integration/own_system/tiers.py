"""A node of one of several roles that each elect a leader in term 7. Usage: ID LISTEN FLAW"""
import http.server, json, sys

me, listen, flaw = sys.argv[1:]
polls = 0


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, body):
        self.wfile.write(b"HTTP/1.0 200 -\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def do_GET(self):
        global polls
        polls += 1
        # The flaw comes and goes, so that the cluster is healthy before the load and after it.
        is_second_leader = flaw == "two-leaders" and me == "n1" and polls % 7 == 0
        self.answer(json.dumps({"leads": me in ("n2", "n4") or is_second_leader, "term": 7}).encode())

    def do_POST(self):
        self.answer(self.rfile.read(int(self.headers["Content-Length"])))


host, port = listen.split(":")
http.server.HTTPServer.request_queue_size = 128
http.server.HTTPServer((host, int(port)), Handler).serve_forever()
