#!/usr/bin/env python3
"""A Maelstrom program for echo, unique-ids, broadcast, lin-kv and kafka. Usage: node.py [SERVICE]

Keys and logs are stored in a service: lin-kv, or a weaker one that fails the lin-kv workload. Each broadcast is sent only once,
so partitions lose some.
"""
import itertools, json, sys

service = (sys.argv[1:] or ["lin-kv"])[0]
numbers, waiting, messages, neighbours = itertools.count(), {}, set(), []

def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def read(key):
    return (yield service, {"type": "read", "key": key}).get("value", [])

def handle(request):
    """Yields requests to services, and returns the response fields."""
    match request:
        case {"type": "echo", "echo": echo}:
            return {"echo": echo}
        case {"type": "generate"}:
            return {"id": (yield "lin-tso", {"type": "ts"})["ts"]}
        case {"type": "topology", "topology": topology}:
            neighbours.extend(topology[me])
        case {"type": "broadcast", "message": message} if message not in messages:
            messages.add(message)
            for neighbour in neighbours:
                send(neighbour, type="broadcast", message=message)
        case {"type": "read" | "write" | "cas", "key": _}:
            return (yield service, request)
        case {"type": "read"}:
            return {"messages": list(messages)}
        case {"type": "send", "key": key, "msg": msg}:
            while True:
                log = yield from read(key)
                cas = {"type": "cas", "key": key, "from": log, "to": log + [msg], "create_if_not_exists": True}
                if (yield service, cas)["type"] == "cas_ok":
                    return {"offset": len(log)}
        case {"type": "poll", "offsets": offsets}:
            for key, first in offsets.items():
                offsets[key] = list(enumerate((yield from read(key))))[first:]
            return {"msgs": offsets}
        case {"type": "commit_offsets", "offsets": offsets}:
            while True:
                old = dict((yield from read("committed")))
                new = old | {key: max(offset, old.get(key, 0)) for key, offset in offsets.items()}
                cas = {"type": "cas", "key": "committed", "from": old, "to": new, "create_if_not_exists": True}
                if (yield service, cas)["type"] == "cas_ok":
                    break
        case {"type": "list_committed_offsets"}:
            return {"offsets": dict((yield from read("committed")))}
    return {}

for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    origin, task = waiting.pop(body.get("in_reply_to"), (message, handle(body)))
    try:
        dest, request = task.send(None if origin is message else body)
        waiting[number := next(numbers)] = origin, task
        send(dest, **request | {"msg_id": number})
    except StopIteration as done:
        if "msg_id" in (request := origin["body"]):
            send(origin["src"], **{"type": request["type"] + "_ok"} | done.value | {"in_reply_to": request["msg_id"]})
