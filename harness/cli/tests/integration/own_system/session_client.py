"""A client of `log_store.py` whose session c1-n1 hangs at each write after its tenth. Usage: ADDRESS SECONDS [between-restarts]

The session recovers after SECONDS. With `between-restarts`, it hangs only from the server's first outage until its second.
"""

import json
import os
import sys
import time
from http.client import HTTPConnection, HTTPException

address, seconds, *between_restarts = sys.argv[1:]
writes = 0
recovery = None
outages = 0
was_down = False


def is_stuck():
    global recovery
    if os.environ["ORDALIA_SESSION"] != "c1-n1" or writes <= 10 or (between_restarts and outages != 1):
        return False
    recovery = recovery or time.monotonic() + float(seconds)
    return time.monotonic() < recovery


def call(request):
    global writes, outages, was_down
    writes += request["type"] == "write"
    if request["type"] == "write" and is_stuck():
        time.sleep(0.3)
        return {"type": "error", "code": 0, "text": "no confirmation"}
    try:
        response = send(HTTPConnection(address), request)
    except (OSError, HTTPException) as error:
        outages += not was_down
        was_down = True
        return {"type": "error", "code": 13, "text": str(error)}
    was_down = False
    return response


def send(connection, request):
    if request["type"] == "write":
        connection.request("PUT", f"/{request['key']}", json.dumps(request["value"]))
        connection.getresponse()
        return {"type": "write_ok"}
    connection.request("GET", f"/{request['key']}")
    response = connection.getresponse()
    if response.status == 404:
        return {"type": "error", "code": 20}
    return {"type": "read_ok", "value": json.load(response)}


print('{"type": "ready"}', flush=True)
for line in sys.stdin:
    print(json.dumps(call(json.loads(line))), flush=True)
