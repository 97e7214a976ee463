"""An `exec` client that counts with redis-py at its default settings. Arguments: ADDRESS"""

import json
import sys

import redis

# The error code for an operation that may have taken effect.
INDEFINITE = 13


def perform(store, request):
    key = request["key"]
    if request["type"] == "add":
        return {"type": "add_ok", "value": store.incrby(key, request["delta"])}
    return {"type": "total_ok", "value": int(store.get(key) or 0)}


def send(message):
    print(json.dumps(message), flush=True)


def main():
    host, port = sys.argv[1].split(":")
    store = redis.Redis(host, int(port))
    send({"type": "ready"})
    for line in sys.stdin:
        try:
            send(perform(store, json.loads(line)))
        except redis.RedisError as error:
            send({"type": "error", "code": INDEFINITE, "text": str(error)})


if __name__ == "__main__":
    main()
