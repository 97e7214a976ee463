"""A replicated key-value store with an HTTP interface. Usage: DATA CLIENT_ADDRESS RAFT_ADDRESS PEER..."""

import json
import os
import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from pysyncobj import SyncObj, SyncObjConf, SyncObjConsumer, SyncObjException, replicated
from pysyncobj.journal import createJournal

COMMAND_TIMEOUT_SECONDS = 10
INITIAL_JOURNAL_BYTES = 1 << 20


class Store(SyncObjConsumer):
    """Each command returns an HTTP status and a result."""

    def __init__(self):
        super().__init__()
        self.values = {}

    @replicated
    def read(self, key):
        if key not in self.values:
            return HTTPStatus.NOT_FOUND, None
        return HTTPStatus.OK, self.values[key]

    @replicated
    def write(self, key, value):
        self.values[key] = value
        return HTTPStatus.OK, None

    @replicated
    def cas(self, key, expected, value):
        if key not in self.values:
            return HTTPStatus.NOT_FOUND, None
        if self.values[key] != expected:
            return HTTPStatus.CONFLICT, None
        self.values[key] = value
        return HTTPStatus.OK, None


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        self.reply(HTTPStatus.OK, {"leader": self.server.raft._isLeader()})

    def do_POST(self):
        store = self.server.store
        command = {"/read": store.read, "/write": store.write, "/cas": store.cas}[self.path]
        arguments = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        try:
            status, result = command(*arguments, sync=True, timeout=COMMAND_TIMEOUT_SECONDS)
        except SyncObjException as error:
            status, result = HTTPStatus.INTERNAL_SERVER_ERROR, f"failure reason: {error.errorCode}"
        self.reply(status, result)

    def reply(self, status, result):
        body = json.dumps(result).encode()
        try:
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
        except ConnectionError:
            self.close_connection = True

    def log_request(self, code="-", size="-"):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


def preallocate_journal(path):
    """Avoids an unrelated bug in 0.3.15, which cannot append a record that is larger than the journal file."""
    if not os.path.exists(path):
        createJournal(path)._destroy()
        os.truncate(path, INITIAL_JOURNAL_BYTES)


def main(data, client_address, raft_address, *peers):
    host, port = client_address.rsplit(":", 1)
    server = Server((host, int(port)), Handler)
    server.store = Store()
    journal = f"{data}/journal"
    preallocate_journal(journal)
    conf = SyncObjConf(journalFile=journal, fullDumpFile=f"{data}/dump")
    server.raft = SyncObj(raft_address, list(peers), conf, consumers=[server.store])
    server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
