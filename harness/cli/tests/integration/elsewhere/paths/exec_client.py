"""A client of server.py for the protocol `exec`. Usage: ADDRESS"""

import http.client
import json
import sys


def call(request):
    server = http.client.HTTPConnection(sys.argv[1])
    try:
        server.connect()
    except OSError as error:
        return {"type": "error", "code": 11, "text": str(error)}
    method = "PUT" if request["type"] == "write" else "GET"
    server.request(method, f"/{request['key']}", json.dumps(request.get("value")).encode())
    answer = server.getresponse()
    if answer.status != 200:
        return {"type": "error", "code": 20 if answer.status == 404 else 11, "text": ""}
    return {"type": request["type"] + "_ok", "value": json.load(answer)}


print('{"type": "ready"}', flush=True)
for line in sys.stdin:
    try:
        reply = call(json.loads(line))
    except (OSError, http.client.HTTPException) as error:
        reply = {"type": "error", "code": 13, "text": repr(error)}
    print(json.dumps(reply), flush=True)
