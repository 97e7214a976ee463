"""A correct key-value store with one quirk. Usage: ROLE QUIRK ADDRESS DATA

The role `server` speaks HTTP, `client` is an exec client of it, and `stdio` is a Maelstrom program. A `wrapper` lets
the `daemon` run the server.
"""
import http.client, http.server, json, os, socket, sys, threading, time, traceback

role, quirk, address, data = sys.argv[1:]
store, previous, counts = {}, {}, {"reads": 0}


class Server(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body=""):
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())

    def parse_request(self):
        if quirk == "slows" and counts["reads"] > 20:
            time.sleep(0.4)
        return super().parse_request()

    def do_GET(self):
        if quirk == "deadlock":
            threading.Event().wait()
        if quirk == "password":
            return self.answer(401, "who are you?")
        if quirk == "slow":
            time.sleep(0.5)
        values = previous if quirk == "stale" else store
        if values.get(self.path) is None:
            return self.answer(404)
        counts["reads"] += 1
        is_truncated = quirk == "truncates" and counts["reads"] == 8
        self.answer(200, "" if is_truncated else str(float(values[self.path]) if quirk == "floats" else values[self.path]))

    def do_PUT(self):
        value = int(self.rfile.read(int(self.headers["Content-Length"])))
        if quirk == "password":
            return self.answer(401, "who are you?")
        if quirk in ("slow", "hangs"):
            time.sleep(0.5 if quirk == "slow" else 600)
        previous[self.path], store[self.path] = store.get(self.path), value
        self.answer(200)

    def log_message(self, *_):
        pass


def serve(address):
    if quirk == "deadlock":
        try:
            raise KeyError("the vote of n4")
        except KeyError:
            traceback.print_exc()
        print("waiting for a leader\n" * 30, file=sys.stderr)
    host, port = address.split(":")
    kind = http.server.HTTPServer if quirk == "slows" else http.server.ThreadingHTTPServer
    kind.request_queue_size = 512
    kind((host, int(port)), Server).serve_forever()


def wrapper():
    """Asks a daemon outside of our process tree to run the server, as `docker run` does."""
    with socket.socket(socket.AF_UNIX) as daemon:
        daemon.connect("daemon.sock")
        daemon.sendall(address.encode())
        daemon.recv(1)


def daemon():
    listener, wrappers = socket.socket(socket.AF_UNIX), {}
    listener.bind("daemon.new")
    listener.listen()
    os.rename("daemon.new", "daemon.sock")
    while True:
        connection = listener.accept()[0]
        wanted = connection.recv(99).decode()
        if wanted not in wrappers:
            threading.Thread(target=serve, args=[wanted]).start()
        wrappers[wanted] = connection


def client():
    print('{"type": "ready"}', flush=True)
    for request in map(json.loads, sys.stdin):
        print("the client has a request", file=sys.stderr, flush=True)
        if quirk == "dies":
            raise ImportError("no driver")
        server, is_read = http.client.HTTPConnection(address), request["type"] == "read"
        server.request("GET" if is_read else "PUT", f"/{request['key']}", None if is_read else str(request["value"]))
        answer, reply = server.getresponse(), {"type": request["type"] + "_ok"}
        if answer.status == 404:
            reply = {"type": "error", "code": 20, "text": "no such key"}
        elif is_read and quirk != "omits":
            reply["value"] = answer.read().decode()
        print(json.dumps(reply), flush=True)


def stdio():
    for message in map(json.loads, sys.stdin):
        request = message["body"]
        reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"], "echo": request.get("echo")}
        if quirk == "forgets" and request["msg_id"] == 20:
            del reply["echo"]
        if quirk == "holds" and request["msg_id"] == 20:
            open("held", "w").close()  # The test now stops the controller, for longer than the client waits.
            continue
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


{"server": lambda: serve(address), "wrapper": wrapper, "daemon": daemon, "client": client, "stdio": stdio}[role]()
