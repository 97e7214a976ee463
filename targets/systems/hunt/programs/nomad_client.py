"""A client of the variables of Nomad. Usage: ADDRESS READS"""
import json, sys
from http_client import ABSENT, CONFLICT, MISMATCH, UNAVAILABLE, Error, send, serve

node, reads = sys.argv[1:]
NO_SUCH_INDEX = 10**15


def put(key, value, query=""):
    return send(node, "PUT", f"/v1/var/{key}{query}", json.dumps({"Items": {"value": json.dumps(value)}}))


def get(key):
    """Returns the value of a key, and the index of its last change."""
    try:
        if reads == "log":
            # The comparison is made when the entry is applied, and a conflict returns the variable as it is then.
            answer = put(key, None, f"?cas={NO_SUCH_INDEX}").expect(409)
        else:
            answer = send(node, "GET", f"/v1/var/{key}").expect(200, 404)
    except Error as error:
        raise Error(UNAVAILABLE, error.reply["text"])
    if answer.status == 404 or answer.json()["ModifyIndex"] == 0:
        raise Error(ABSENT, "no such variable")
    variable = answer.json()
    return json.loads(variable["Items"]["value"]), variable["ModifyIndex"]


def call(request):
    key = request["key"]
    if request["type"] == "write":
        put(key, request["value"]).expect(200)
        return
    value, index = get(key)
    if request["type"] == "read":
        return {"value": value}
    if value != request["from"]:
        raise Error(MISMATCH, "another value")
    if put(key, request["to"], f"?cas={index}").expect(200, 409).status == 409:
        raise Error(CONFLICT, "another index")


serve(call)
