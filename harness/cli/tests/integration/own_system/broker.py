"""A message broker that delivers every tenth message twice. Usage: node HOST PORT LOSES, or client HOST PORT"""

import collections
import json
import socket
import socketserver
import sys
import threading

role, host, port = sys.argv[1], sys.argv[2], int(sys.argv[3])
queues = collections.defaultdict(collections.deque)
lock = threading.Lock()
enqueued = 0


def answer(request):
    global enqueued
    queue = queues[request["key"]]
    if request["type"] == "dequeue":
        return {"type": "dequeue_ok", "value": queue.popleft()} if queue else {"type": "error", "code": 20}
    enqueued += 1
    if enqueued != 3 or sys.argv[4] == "no":
        queue.extend([request["value"]] * (2 if enqueued % 10 == 1 else 1))
    return {"type": "enqueue_ok"}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            with lock:
                reply = answer(json.loads(line))
            self.wfile.write(json.dumps(reply).encode() + b"\n")


if role == "node":
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer((host, port), Handler).serve_forever()
else:
    print('{"type": "ready"}', flush=True)
    stream = socket.create_connection((host, port)).makefile("rw")
    for line in sys.stdin:
        stream.write(line)
        stream.flush()
        print(stream.readline(), end="", flush=True)
