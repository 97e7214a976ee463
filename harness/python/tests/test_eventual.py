"""Eventual properties, against a counter whose reads lag behind by a number of reads rather than by a time."""

import json

import counter

import ordalia

FLAGS = dict(nodes=1, concurrency=1, rate=100, faults="none", time_limit="2s", client_timeout="30s", seed=7)


class Converges(ordalia.Checker):
    """The counter eventually includes every acknowledged increment."""

    eventual = True

    def observes(self, op):
        return bool(op.result)

    def check(self, history):
        total = sum(op.value for op in history if op.f == "add")
        if history[-1].result < total:
            yield ordalia.Finding("behind", f"expected {total}", history[-1:])


class NeverResets(Converges):
    eventual = ["behind"]

    def check(self, history):
        yield from super().check(history)
        if history[-1].result == 0:
            yield ordalia.Finding("reset", "the counter returned to 0", history[-1:])


class Audits(counter.Workload):
    def final(self, keys):
        return [ordalia.Op("audit")]


def findings(results, checker, stale_reads, workload=counter.Workload, liveness="60s"):
    """Runs a test, and returns the kinds of all findings."""
    server = f"python3 counter.py {{listen}} lags {stale_reads}"
    ordalia.run(server, client=counter.Client, workload=workload, checkers=[checker], liveness=liveness, results=results, **FLAGS)
    judgements = json.loads((results / "latest/verdict.json").read_text())["checkers"].values()
    return [finding["kind"] for judgement in judgements for finding in judgement.get("findings", [])]


def test_final_operations_with_any_name_are_repeated_until_the_property_holds(tmp_path):
    assert findings(tmp_path, Converges, stale_reads=2, workload=Audits) == []


def test_a_property_that_never_holds_is_violated(tmp_path):
    assert "behind" in findings(tmp_path, Converges, stale_reads=1000, liveness="1s")


def test_a_safety_violation_is_reported_although_later_reads_would_hide_it(tmp_path):
    assert findings(tmp_path, NeverResets, stale_reads=9) == ["reset", "not-awaited"]
