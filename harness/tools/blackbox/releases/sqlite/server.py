"""Serves GET and PUT on /kv/KEY from SQLite in WAL mode. Arguments: ADDRESS DATA stock|eager|eager-mmap"""

import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import apsw

ADDRESS, DATA, CHECKPOINTS = sys.argv[1:]


class Store:
    """One connection to the database."""

    def __init__(self):
        self.database = apsw.Connection(f"{DATA}/kv.db")
        self.database.set_busy_timeout(2000)
        self.database.pragma("synchronous", "full")
        self.database.pragma("wal_autocheckpoint", 1000 if CHECKPOINTS == "stock" else 1)
        if CHECKPOINTS == "eager-mmap":
            self.database.pragma("mmap_size", 64 << 20)

    def create(self):
        self.database.pragma("journal_mode", "wal")
        self.database.execute("create table if not exists kv (k text primary key, v text)")

    def get(self, key):
        return self.database.execute("select v from kv where k = ?", (key,)).get

    def put(self, key, value):
        self.database.execute("replace into kv values (?, ?)", (key, value))

    def checkpoint_forever(self):
        """Alternates reads and checkpoints, like a maintenance thread that also monitors the database."""
        while True:
            time.sleep(0.002)
            self.get("k0")
            time.sleep(0.002)
            self.database.pragma("wal_checkpoint", "passive")


class Handler(BaseHTTPRequestHandler):
    """Serves one client connection, with a database connection of its own."""

    protocol_version = "HTTP/1.1"
    # Buffering sends each response in one segment.
    wbufsize = -1
    opened_store = None

    @property
    def store(self):
        """Opens the database on first use, so that a failure becomes the response to a request."""
        self.opened_store = self.opened_store or Store()
        return self.opened_store

    @property
    def key(self):
        return self.path.removeprefix("/kv/")

    def do_GET(self):
        try:
            value = self.store.get(self.key)
        except apsw.Error as error:
            self.respond(500, repr(error))
        else:
            self.respond(404 if value is None else 200, value or "")

    def do_PUT(self):
        length = int(self.headers["Content-Length"])
        value = self.rfile.read(length)
        if len(value) < length:
            # The client disconnected, and a part of its value must not be stored.
            return
        try:
            self.store.put(self.key, value.decode())
        except apsw.Error as error:
            self.respond(500, repr(error))
        else:
            self.respond(200, "")

    def respond(self, status, text):
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        """Requests are not logged."""


class Server(ThreadingHTTPServer):
    request_queue_size = 128


def main():
    store = Store()
    store.create()
    if CHECKPOINTS != "stock":
        threading.Thread(target=store.checkpoint_forever).start()
    host, port = ADDRESS.split(":")
    Server((host, int(port)), Handler).serve_forever()


if __name__ == "__main__":
    main()
