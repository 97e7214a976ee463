"""A client of `log_store.py` whose session c1-n1 hangs at each write after its tenth. Usage: ADDRESS SECONDS

The session recovers after SECONDS.
"""

import json
import os
import sys
import time
from http.client import HTTPConnection

address, seconds = sys.argv[1:]
writes = 0
recovery = None


def call(request):
    global writes, recovery
    writes += request["type"] == "write"
    if request["type"] == "write" and writes > 10 and os.environ["ORDALIA_SESSION"] == "c1-n1":
        recovery = recovery or time.monotonic() + float(seconds)
        if time.monotonic() < recovery:
            time.sleep(0.3)
            return {"type": "error", "code": 0, "text": "no confirmation"}

    connection = HTTPConnection(address)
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
