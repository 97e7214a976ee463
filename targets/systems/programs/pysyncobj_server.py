"""A key-value store on PySyncObj, behind HTTP. Reads go through the log too, so all operations should be linearizable."""

import argparse
import inspect
import json
import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from pysyncobj import SyncObjConf, syncobj

# The line with which a follower takes over the commit index of the leader. It runs for a part of a snapshot too, although
# the follower has not compared its log with that of the leader then. Only messages with `prevLogIdx` make it compare them.
UNGUARDED = "if leaderCommitIndex > self.__raftCommitIndex:"
GUARDED = "if 'prevLogIdx' in message and leaderCommitIndex > self.__raftCommitIndex:"


def apply_guard():
    """Loads the module again with the guarded line. The installed file stays as it is."""
    source = inspect.getsource(syncobj)
    found = source.count(UNGUARDED)
    if found != 1:
        sys.exit(f"--guard on: expected the line {UNGUARDED!r} once in {syncobj.__file__}, found it {found} times")
    guarded = compile(source.replace(UNGUARDED, GUARDED), syncobj.__file__, "exec")
    exec(guarded, vars(syncobj))


def new_store():
    """Creates the state machine. Its class is defined here, because the guard replaces the classes of the library."""

    class Store(syncobj.SyncObjConsumer):
        def __init__(self):
            super().__init__()
            self.values = {}

        @syncobj.replicated
        def apply(self, operation, key, body):
            """Returns the status and the body of the answer."""
            if operation != "write" and key not in self.values:
                return HTTPStatus.NOT_FOUND, None
            if operation == "cas" and self.values[key] != body["from"]:
                return HTTPStatus.CONFLICT, None
            if operation == "read":
                return HTTPStatus.OK, {"value": self.values[key]}
            self.values[key] = body["value"]
            return HTTPStatus.OK, None

    return Store()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    # With a buffer, the head and the body of an answer leave in one packet.
    wbufsize = -1

    def log_message(self, *_):
        pass

    def answer(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        node = self.server.node
        self.answer(HTTPStatus.OK, {"leads": node._isLeader(), "commit_index": node.raftCommitIndex})

    def do_POST(self):
        _, operation, key = self.path.split("/")
        length = int(self.headers.get("Content-Length", 0))
        body = json.loads(self.rfile.read(length) or "null")
        try:
            # There is no timeout here, so the client alone decides how long it waits.
            status, result = self.server.store.apply(operation, key, body, sync=True)
        except syncobj.SyncObjException as error:
            status = HTTPStatus.INTERNAL_SERVER_ERROR
            result = f"PySyncObj failed with the reason {error.errorCode}"
        self.answer(status, result)


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, address, node, store):
        host, port = address.split(":")
        super().__init__((host, int(port)), Handler)
        self.node = node
        self.store = store

    def handle_error(self, request, client_address):
        # A client that has given up closes its connection.
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--listen", required=True, help="the address for peers")
    parser.add_argument("--client", required=True, help="the address for clients")
    parser.add_argument("--peers", required=True, help="the addresses of the other nodes, with commas between them")
    parser.add_argument("--data", required=True, help="the directory of the log and the snapshot")
    parser.add_argument("--compact", required=True, type=int, help="the number of entries at which a snapshot is taken")
    parser.add_argument("--guard", required=True, choices=["off", "on"], help="whether to change the line of the library")
    arguments = parser.parse_args()

    if arguments.guard == "on":
        apply_guard()
    settings = SyncObjConf(
        journalFile=f"{arguments.data}/journal",
        fullDumpFile=f"{arguments.data}/dump",
        logCompactionMinEntries=arguments.compact,
        connectionRetryTime=0.2,
    )
    peers = [peer for peer in arguments.peers.split(",") if peer]

    # The store must exist before the node, whose thread loads the snapshot into it at once.
    store = new_store()
    node = syncobj.SyncObj(arguments.listen, peers, settings, consumers=[store])
    Server(arguments.client, node, store).serve_forever()


if __name__ == "__main__":
    main()
