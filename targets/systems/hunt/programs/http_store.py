"""What the Python servers of this directory share: their HTTP interface, and the change of a line of a library."""

import inspect
import json
import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def replace_in_module(module, replacements):
    """Loads a module again with some texts replaced. The installed file stays as it is."""
    source = inspect.getsource(module)
    for old, new in replacements:
        found = source.count(old)
        if found != 1:
            sys.exit(f"--guard: expected {old!r} once in {module.__file__}, found it {found} times")
        source = source.replace(old, new)
    exec(compile(source, module.__file__, "exec"), vars(module))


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
        self.answer(HTTPStatus.OK, {"leads": self.server.store.leads()})

    def do_POST(self):
        _, operation, key = self.path.split("/")
        length = int(self.headers.get("Content-Length", 0))
        body = json.loads(self.rfile.read(length) or "null")
        if not self.server.store.leads():
            # The library has not seen the request, so this refusal is definite.
            self.answer(HTTPStatus.MISDIRECTED_REQUEST, "not the leader")
            return
        try:
            status, result = self.server.store.execute(operation, key, body)
        except Exception as error:
            status = HTTPStatus.INTERNAL_SERVER_ERROR
            result = repr(error)
        self.answer(status, result)


class Server(ThreadingHTTPServer):
    """Serves a store, which has the methods `leads()` and `execute(operation, key, body)`."""

    request_queue_size = 128

    def __init__(self, address, store):
        host, port = address.split(":")
        super().__init__((host, int(port)), Handler)
        self.store = store

    def handle_error(self, request, client_address):
        # A client that has given up closes its connection.
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)
