"""A client of S3 that stores each key as an object, and never retries. Usage: ADDRESS"""
import hashlib, hmac, json, sys, time
from http_client import ABSENT, Error, send, serve

BUCKET, KEY_ID, SECRET = "test", "GK" + "0" * 24, "0" * 64


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def signed(method, key, body=""):
    """Sends a request with a signature of version 4."""
    path, now = f"/{BUCKET}/{key}", time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = [now[:8], "garage", "s3", "aws4_request"]
    headers = {"host": sys.argv[1], "x-amz-content-sha256": sha256(body), "x-amz-date": now}
    names = ";".join(headers)
    canonical = "\n".join([method, path, "", *(f"{name}:{text}" for name, text in headers.items()), "", names, sha256(body)])
    signature = f"AWS4{SECRET}".encode()
    for part in [*scope, "\n".join(["AWS4-HMAC-SHA256", now, "/".join(scope), sha256(canonical)])]:
        signature = hmac.digest(signature, part.encode(), "sha256")
    headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{'/'.join(scope)}, SignedHeaders={names}, Signature={signature.hex()}"
    return send(sys.argv[1], method, path, body, headers)


def call(request):
    if request["type"] == "write":
        signed("PUT", request["key"], json.dumps(request["value"])).expect(200)
        return
    answer = signed("GET", request["key"])
    if "<Code>NoSuchKey</Code>" in answer.body:
        raise Error(ABSENT, "no such object")
    return {"value": answer.expect(200).json(), "guarantee": "regular"}


if __name__ == "__main__":
    serve(call)
