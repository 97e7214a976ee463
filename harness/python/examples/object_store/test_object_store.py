"""Conditional puts, as S3 has them: `If-None-Match: *` creates an object, and `If-Match` replaces a known version."""

import hashlib
import http.client
import itertools
import shutil

import ordalia


class S3(ordalia.Client):
    def open(self, node):
        self.server = http.client.HTTPConnection(node.host, node.port)
        self.server.connect()

    def invoke(self, op):
        if op.f == "get":
            status, body = self.request("GET", op.key)
            return {200: body, 404: None}[status]
        old, new = op.value
        condition = {"If-Match": f'"{hashlib.md5(old.encode()).hexdigest()}"'} if old else {"If-None-Match": "*"}
        status, _ = self.request("PUT", op.key, new.encode(), condition)
        # Any other status raises a KeyError, so its outcome is unknown.
        return {200: True, 404: False, 412: False}[status]

    def request(self, method, key, body=None, headers={}):
        self.server.request(method, f"/bucket/{key}", body, headers)
        response = self.server.getresponse()
        return response.status, response.read().decode()


class Writers(ordalia.Workload):
    def operations(self, rng):
        """Two writers compete for each version of an object."""
        for key in map("object{}".format, itertools.count()):
            for version in range(6):
                for writer in "ab":
                    old = f"{version - 1}{rng.choice('ab')}" if version else None
                    yield ordalia.Op("put", [old, f"{version}{writer}"], key)
                yield ordalia.Op("get", key=key)

    def final(self, keys):
        return [ordalia.Op("get", key=key) for key in keys]


class Object(ordalia.Model):
    reads = ["get"]

    def step(self, content, op):
        if op.f == "get":
            return op.result == content, content
        old, new = op.value
        return op.result == (content == old), new if content == old else content


class MinioObject(Object):
    """With `Object`, MinIO is invalid: it can ignore If-Match while the object does not exist. This allows that, and checks the rest."""

    def step(self, content, op):
        if op.f == "put" and content is None and op.result == True:
            return True, op.value[1]
        return (True, None) if op.f == "put" and content is None and op.value[0] else super().step(content, op)


TEST = dict(client=S3, workload=Writers, model=Object, nodes=1, concurrency=5, rate=100, faults="kill", time_limit="6s", seed=1)


def test_a_store_that_tests_its_condition_too_early_lets_both_writers_win(ordalia_run):
    result = ordalia_run("python3 server.py {listen} {data} racy", **TEST, expect="invalid")
    assert result.findings[0]["property"] == "linearizable"


def test_one_that_tests_it_under_its_lock_does_not(ordalia_run):
    ordalia_run("python3 server.py {listen} {data} atomic", **TEST)


def test_minio(ordalia_run):
    if not shutil.which("minio"):
        import pytest  # Not at the top, because each client imports this file.

        pytest.skip("needs minio")
    ordalia_run("minio.toml", **TEST | dict(model=MinioObject, time_limit="15s", fault_interval="5s", client_timeout="5s"))
