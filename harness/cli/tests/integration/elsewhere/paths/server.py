"""A store with one file for each key. It is correct unless its first argument names a defect.

Usage: DEFECT DATA [ADDRESS]. With an address it speaks HTTP, and otherwise the protocol of Maelstrom.
"""

import json
import os
import socket
import sys
import threading

OK, ABSENT, REFUSED = 200, 404, 503


class Store:
    def __init__(self, defect, directory):
        self.defect = defect
        self.directory = directory
        os.makedirs(directory, exist_ok=True)
        marker = os.path.join(directory, ".started")
        self.has_restarted = os.path.exists(marker)
        if defect == "forgets-at-restart":
            for name in os.listdir(directory):
                os.remove(os.path.join(directory, name))
        open(marker, "w").close()

    def has_late_defect(self, defect):
        return self.has_restarted and self.defect == defect

    def write(self, key, value):
        if self.defect == "refuses-writes" or self.has_late_defect("read-only-after-restart"):
            return REFUSED, None
        if self.defect == "few-keys" and int(key[1:]) % 4 != 0:
            return REFUSED, None
        if self.defect != "stores-nothing":
            new = os.path.join(self.directory, ".new")
            with open(new, "w") as file:
                json.dump(value, file)
            os.rename(new, os.path.join(self.directory, key))
        return OK, None

    def read(self, key):
        if self.defect == "constant":
            return OK, -1
        try:
            with open(os.path.join(self.directory, key)) as file:
                return OK, json.load(file)
        except FileNotFoundError:
            return ABSENT, None

    def answer(self, is_write, key, value):
        """A status and a value, or None if the request gets no answer."""
        if self.has_late_defect("hangs-after-restart"):
            return None
        return self.write(key, value) if is_write else self.read(key)


def serve_connection(store, lock, connection):
    with connection, connection.makefile("rb") as lines:
        while request := lines.readline().split():
            length = 0
            while header := lines.readline().strip().lower():
                if header.startswith(b"content-length:"):
                    length = int(header.partition(b":")[2])
            value = json.loads(lines.read(length) or "null")
            with lock:
                answer = store.answer(request[0] == b"PUT", request[1].decode()[1:], value)
            if answer:
                body = json.dumps(answer[1]).encode()
                connection.sendall(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (answer[0], len(body), body))


def serve_http(store, address):
    host, port = address.rsplit(":", 1)
    listener = socket.create_server((host, int(port)))
    lock = threading.Lock()
    while True:
        connection, _ = listener.accept()
        threading.Thread(target=serve_connection, args=(store, lock, connection), daemon=True).start()


def serve_maelstrom(store):
    for message in map(json.loads, sys.stdin):
        body = message["body"]
        if body["type"] == "init":
            answer = OK, None
        else:
            answer = store.answer(body["type"] == "write", str(body["key"]), body.get("value"))
        if not answer:
            continue
        status, value = answer
        if status == OK:
            reply = {"type": body["type"] + "_ok", "value": value}
        else:
            reply = {"type": "error", "code": 20 if status == ABSENT else 11, "text": ""}
        reply["in_reply_to"] = body["msg_id"]
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


store = Store(sys.argv[1], sys.argv[2])
if len(sys.argv) > 3:
    serve_http(store, sys.argv[3])
else:
    serve_maelstrom(store)
