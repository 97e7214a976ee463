"""What the clients of HTTP services share. They start again after each timeout, so this imports little."""
import json, socket, sys

UNAVAILABLE, UNKNOWN, ABSENT, MISMATCH, CONFLICT = 11, 13, 20, 22, 30


class Error(Exception):
    def __init__(self, code, text):
        super().__init__(text)
        self.reply = {"type": "error", "code": code, "text": text}


class Answer:
    def __init__(self, data):
        head, self.body = data.decode().split("\r\n\r\n", 1)
        first, *lines = head.split("\r\n")
        self.status = int(first.split()[1])
        self.headers = {name.lower(): text.strip() for name, text in (line.split(":", 1) for line in lines)}
        if len(self.body.encode()) < int(self.headers.get("content-length", 0)):
            raise Error(UNKNOWN, "the answer is not complete")

    def expect(self, *statuses):
        if self.status not in statuses:
            raise Error(UNKNOWN, f"HTTP {self.status}: {self.body[:300]}")
        return self

    def json(self):
        return json.loads(self.body)


def send(address, method, path, body="", headers={}):
    """Sends one request on a new connection. With HTTP/1.0 the answer has no chunks, and ends with the connection."""
    host, port = address.split(":")
    headers = {"host": address, "content-length": len(body), **headers}
    lines = "".join(f"{name}: {text}\r\n" for name, text in headers.items())
    with socket.socket() as server:
        try:
            server.connect((host, int(port)))
        except OSError as error:
            raise Error(UNAVAILABLE, str(error))
        server.sendall(f"{method} {path} HTTP/1.0\r\n{lines}\r\n{body}".encode())
        return Answer(b"".join(iter(lambda: server.recv(65536), b"")))


def serve(call):
    """Answers the requests of Ordalia. `call` returns the fields of an answer, or nothing."""
    print('{"type": "ready"}', flush=True)
    for line in sys.stdin:
        request = json.loads(line)
        try:
            reply = {"type": request["type"] + "_ok", **(call(request) or {})}
        except Error as error:
            reply = error.reply
        except (OSError, ValueError) as error:
            reply = Error(UNKNOWN, repr(error)).reply
        print(json.dumps(reply), flush=True)
