"""A test of server.py with a client, a workload and a model of its own. Usage: DEFECT. The status is the verdict."""

import http.client
import itertools
import json
import sys

import ordalia


class Client(ordalia.Client):
    def open(self, node):
        self.server = http.client.HTTPConnection(node.host, node.port)
        self.server.connect()

    def invoke(self, op):
        self.server.request("PUT" if op.f == "write" else "GET", f"/{op.key}", json.dumps(op.value).encode())
        answer = self.server.getresponse()
        value = json.load(answer)
        if answer.status == 503:
            raise ordalia.DefiniteError("refused")
        return value


class Workload(ordalia.Workload):
    def operations(self, rng):
        for value in itertools.count():
            key = f"k{rng.randrange(8)}"
            yield ordalia.Op("write", value, key) if rng.random() < 0.5 else ordalia.Op("read", key=key)

    def final(self, keys):
        return [ordalia.Op("read", key=key) for key in keys]


class Register(ordalia.Model):
    reads = ["read"]

    def step(self, state, op):
        if op.f == "write":
            return True, op.value
        return op.result == state, state


if __name__ == "__main__":
    result = ordalia.run(
        "python3 server.py " + sys.argv[1] + " {data} {listen}",
        client=Client,
        workload=Workload,
        model=Register,
        nodes=1,
        schedule="kill.json",
        time_limit="6s",
        rate=80,
        concurrency=3,
        liveness="4s",
        seed=1,
    )
    print(result.summary)
    sys.exit(["valid", "invalid", "unknown"].index(result.verdict))
