"""A client for protocol = "exec". Replace `call` with calls to your own library. Usage: ADDRESS"""
import http.client, json, sys

def call(request):
    server = http.client.HTTPConnection(sys.argv[1])
    try:
        server.connect()
    except OSError as error:
        return {"type": "error", "code": 11, "text": str(error)}  # Definite: nothing was sent.
    if request["type"] == "read":
        server.request("GET", f"/kv/{request['key']}")
    else:
        server.request("PUT", f"/kv/{request['key']}", json.dumps({"value": request["value"]}))
    response = server.getresponse()
    if response.status == 404 and request["type"] == "read":
        return {"type": "error", "code": 20, "text": "no such key"}
    if response.status != 200:
        raise OSError(f"HTTP {response.status}")
    return {"type": request["type"] + "_ok", "value": json.load(response)["value"]}

print('{"type": "ready"}', flush=True)
for line in sys.stdin:
    try:
        reply = call(json.loads(line))
    except Exception as error:
        reply = {"type": "error", "code": 13, "text": repr(error)}  # The outcome is unknown.
    print(json.dumps(reply), flush=True)
