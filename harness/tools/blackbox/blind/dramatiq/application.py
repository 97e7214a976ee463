"""A Dramatiq application. Workers import it, and running it starts a client.

The environment variables BROKER and DATABASE hold the addresses of two Redis servers.
"""

import json
import os
import sys
import time
from typing import Any

import dramatiq
import redis
from dramatiq.brokers.redis import RedisBroker
from dramatiq.middleware import Retries

# Ordalia's error code for an unknown outcome.
CRASH = 13

JOB_SECONDS = 0.03
RETRY_SECONDS = 0.2

# With the defaults, it can take a quiet queue many minutes to redeliver the jobs of a dead worker. The default
# middleware is left out because it starts a metrics server on a fixed port.
broker = RedisBroker(
    url=f"redis://{os.environ['BROKER']}", heartbeat_timeout=10_000, maintenance_chance=100_000, middleware=[Retries()]
)
dramatiq.set_broker(broker)
database = redis.Redis.from_url(f"redis://{os.environ['DATABASE']}", socket_timeout=2)


def record(key: str, value: int) -> None:
    time.sleep(JOB_SECONDS)
    while True:
        try:
            database.rpush(key, value)
            return
        except redis.RedisError:
            time.sleep(RETRY_SECONDS)


job = dramatiq.actor(record)


def respond(request: dict[str, Any]) -> dict[str, Any]:
    try:
        if request["type"] == "submit":
            job.send(request["key"], request["value"])
            return {"type": "submit_ok"}
        return {"type": "effects_ok", "values": [int(value) for value in database.lrange(request["key"], 0, -1)]}
    except (redis.RedisError, dramatiq.DramatiqError) as cause:
        return {"type": "error", "code": CRASH, "text": repr(cause)}


if __name__ == "__main__":
    print(json.dumps({"type": "ready"}), flush=True)
    for line in sys.stdin:
        print(json.dumps(respond(json.loads(line))), flush=True)
