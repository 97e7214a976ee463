"""A lock library that keeps its locks in memory and has no tokens. Usage: node|client HOST PORT"""

import fcntl
import json
import socket
import sys

role, host, port = sys.argv[1:]
held = {}
retried = set()


def acquire(key):
    file = open(f"{key}.lock", "w")
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return {"type": "error", "code": 22, "text": "held"}
    held[key] = file
    return {"type": "acquire_ok"}


def release(key):
    if key not in held:
        return {"type": "error", "code": 13, "text": "wrong process"}
    # After this error, a client would normally move on to another node.
    if key not in retried:
        retried.add(key)
        return {"type": "error", "code": 11, "text": "try again"}
    held.pop(key).close()
    return {"type": "release_ok"}


if role == "node":
    server = socket.create_server((host, int(port)))
    while True:
        server.accept()[0].close()

print('{"type": "ready"}', flush=True)
for request in map(json.loads, sys.stdin):
    handle = acquire if request["type"] == "acquire" else release
    print(json.dumps(handle(request["key"])), flush=True)
