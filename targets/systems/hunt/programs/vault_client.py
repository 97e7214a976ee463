"""A client of the versioned key-value engine of Vault. Usage: ADDRESS TOKEN READS"""
import json, sys
from http_client import ABSENT, CONFLICT, MISMATCH, UNAVAILABLE, Error, send, serve

node, token, reads = sys.argv[1:]
FORWARDED = {"X-Vault-Token": token}
DIRECT = {**FORWARDED, "X-Vault-No-Request-Forwarding": "true"}


def get(key):
    """Returns the value and the version of a key."""
    path, active = f"/v1/kv/data/{key}", node
    answer = send(node, "GET", path, headers=DIRECT if reads == "confirmed" else FORWARDED)
    if answer.status == 307:
        active = answer.headers["location"].split("/")[2]
        answer = send(active, "GET", path, headers=DIRECT)
    answer.expect(200, 404)
    if reads == "confirmed":
        # A node that was deposed before the read cannot commit this write.
        send(active, "POST", "/v1/cubbyhole/confirm", '{"any": "value"}', DIRECT).expect(204)
    if answer.status == 404:
        # A missing route has this status too, but with a text.
        raise Error(UNAVAILABLE if answer.json().get("errors") else ABSENT, answer.body)
    data = answer.json()["data"]
    return data["data"]["value"], data["metadata"]["version"]


def put(key, value, **options):
    body = json.dumps({"data": {"value": value}, "options": options})
    answer = send(node, "POST", f"/v1/kv/data/{key}", body, FORWARDED)
    if "check-and-set parameter did not match" in answer.body:
        raise Error(CONFLICT, "another version")
    # A redirect is no definite failure: a standby also sends one if the active node dies after receiving the forwarded write.
    answer.expect(200)


def call(request):
    key = request["key"]
    if request["type"] == "write":
        return put(key, request["value"])
    try:
        value, version = get(key)
    except Error as error:
        # Nothing has been written to the key so far.
        raise error if error.reply["code"] == ABSENT else Error(UNAVAILABLE, error.reply["text"])
    if request["type"] == "read":
        return {"value": value}
    if value != request["from"]:
        raise Error(MISMATCH, "another value")
    put(key, request["to"], cas=version)


serve(call)
