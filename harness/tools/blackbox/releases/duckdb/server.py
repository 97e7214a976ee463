"""A key-value service on DuckDB that speaks Maelstrom messages over TCP. Usage: DATA ADDRESS"""

import json
import socketserver
import sys
import threading

import duckdb

# Ordalia's error codes. The outcome is unknown only after CRASH.
CRASH = 13
ABSENT = 20
MISMATCH = 22


def error(code, text):
    return {"type": "error", "code": code, "text": text}


class Store:
    def __init__(self, path):
        # A connection must not be used by two threads at once.
        self.lock = threading.Lock()
        self.connection = duckdb.connect(path)
        self.connection.execute("CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v TEXT)")

    def read(self, key):
        rows = self.connection.execute("SELECT v FROM kv WHERE k = ?", [key]).fetchall()
        return json.loads(rows[0][0]) if rows else None

    def write(self, key, value):
        self.connection.execute("INSERT OR REPLACE INTO kv VALUES (?, ?)", [key, json.dumps(value)])

    def respond(self, request):
        key = str(request["key"])
        with self.lock:
            if request["type"] == "write":
                self.write(key, request["value"])
                return {"type": "write_ok"}
            value = self.read(key)
            if value is None:
                return error(ABSENT, "no such key")
            if request["type"] == "read":
                return {"type": "read_ok", "value": value}
            if value != request["from"]:
                return error(MISMATCH, "another value")
            self.write(key, request["to"])
            return {"type": "cas_ok"}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            message = json.loads(line)
            try:
                body = self.server.store.respond(message["body"])
            except duckdb.Error as cause:
                body = error(CRASH, str(cause))
            body["in_reply_to"] = message["body"]["msg_id"]
            reply = {"src": message["dest"], "dest": message["src"], "body": body}
            self.wfile.write(json.dumps(reply).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128


def main(data, address):
    store = Store(f"{data}/kv.duckdb")
    host, port = address.rsplit(":", 1)
    server = Server((host, int(port)), Handler)
    server.store = store
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
