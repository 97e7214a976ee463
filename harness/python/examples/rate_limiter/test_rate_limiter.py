"""A rate limiter must admit no more than three requests of a user between two refills, at all nodes together."""

import http.client
import itertools
import json

import ordalia


class Limiter(ordalia.Client):
    def open(self, node):
        self.server = http.client.HTTPConnection(node.host, node.port)

    def invoke(self, op):
        try:
            self.server.connect()
        except OSError as error:
            raise ordalia.DefiniteError(error)  # Nothing was sent.
        self.server.request("POST", f"/{op.f}/{op.key}")
        response = self.server.getresponse()
        if response.status != 200:
            raise ordalia.IndefiniteError(f"HTTP {response.status}")  # n1 may have got the request.
        return json.load(response)


def requests(rng):
    for number in itertools.count():
        # Users come and go, so that each has a short history.
        yield ordalia.Op("refill" if rng.random() < 0.1 else "take", key=f"user{number // 60 + rng.randrange(2)}")


class Bucket(ordalia.Model):
    def init(self):
        return 3

    def step(self, tokens, op):
        if op.f == "refill":
            return True, 3
        return op.result == (tokens > 0), max(tokens - 1, 0)


def limiter(variant):
    node = "python3 server.py {id} {listen} {peers} {data} " + variant
    return dict(node=node, client=Limiter, workload=requests, model=Bucket)


# No other node ever takes the place of n1, so there is no failover to measure.
FAULTS = dict(faults="kill,partition", failover_time="none", time_limit="10s", rate=100, concurrency=9, seed=1)


def test_a_limiter_that_fails_open_admits_too_much(ordalia_run):
    result = ordalia_run(**limiter("fail-open"), **FAULTS, expect="invalid")
    assert result.findings[0]["property"] == "linearizable"


def test_one_that_fails_closed_does_not(ordalia_run):
    ordalia_run(**limiter("fail-closed"), **FAULTS)
