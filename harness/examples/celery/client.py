"""Submits jobs and reads their effects. It reads one JSON request per line, and prints one response for each."""

import base64
import json
import sys

import kombu.exceptions
import redis
from tasks import store, work

# The error code for an indeterminate outcome.
CRASH = 13


def effects(key):
    # One transaction reads all three, so that no job is missed while it moves between them.
    values, queued, reserved = store.pipeline().lrange(key, 0, -1).lrange("celery", 0, -1).hvals("unacked").execute()
    messages = [json.loads(text) for text in queued] + [json.loads(text)[0] for text in reserved]
    jobs = [json.loads(base64.b64decode(message["body"]))[0] for message in messages]
    pending = [number for batch, number in jobs if batch == key]
    return {"type": "effects_ok", "values": [int(value) for value in values], "pending": pending}


def respond(request):
    if request["type"] == "effects":
        return effects(request["key"])
    work.apply_async((request["key"], request["value"]), retry=False)
    return {"type": "submit_ok"}


print(json.dumps({"type": "ready"}), flush=True)
for line in sys.stdin:
    try:
        response = respond(json.loads(line))
    except (redis.RedisError, kombu.exceptions.OperationalError) as error:
        response = {"type": "error", "code": CRASH, "text": str(error)}
    print(json.dumps(response), flush=True)
