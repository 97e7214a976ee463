"""`ordalia.run` and the fixture, without faults. The examples have those."""

import json
import os
import select
import signal
import subprocess
import sys
from pathlib import Path

import counter
import pytest

import ordalia
from ordalia import _program, _target

TEST = dict(client=counter.Client, workload=counter.Workload, model=counter.Model)
FLAGS = dict(nodes=1, concurrency=2, rate=100, faults="none", time_limit="3s", client_timeout="30s", seed=7)


def server(variant):
    return "python3 counter.py {listen} " + variant


def test_a_correct_server_is_valid_and_its_operations_are_records(ordalia_run):
    result = ordalia_run(server("counts"), **TEST, **FLAGS)
    *earlier, last = result.operations()
    adds = [op for op in earlier if op["f"] == "add"]
    assert (last["f"], last["outcome"], last["result"]) == ("get", "ok", sum(add["value"] for add in adds))
    assert result.seed == 7 and "<iframe" in result._repr_html_()
    with pytest.raises(TypeError):
        bool(result)


def test_the_fixture_fails_with_the_finding_the_report_and_the_seed(ordalia_run):
    with pytest.raises(pytest.fail.Exception, match=r"(?s)found invalid.*must have been.*index\.html.*--ordalia-seed=7"):
        ordalia_run(server("wraps"), **TEST, **FLAGS)


@pytest.mark.parametrize("ending", [signal.SIGTERM, signal.SIGKILL])
def test_the_cluster_is_shut_down_when_the_test_process_dies(tmp_path, ending):
    # The node holds a named pipe open for as long as it lives.
    os.mkfifo(alive := tmp_path / "alive")
    node = ["sh", "-c", f"exec python3 {counter.__file__} $0 counts 3>{alive}", "{listen}"]
    flags = FLAGS | dict(time_limit="90s", results=str(tmp_path))
    code = f"import counter, ordalia; ordalia.run({node}, client=counter.Client, workload=counter.Workload, model=counter.Model, **{flags})"
    with subprocess.Popen([sys.executable, "-c", code], cwd=Path(__file__).parent) as test, alive.open("rb") as pipe:
        test.send_signal(ending)
        assert select.select([pipe], [], [], 60)[0], "the node is still running"


class Fragile(counter.Model):
    def step(self, total, op):
        assert Path(self.repaired).exists(), "not repaired yet"
        return super().step(total, op)


def test_the_history_is_kept_if_the_model_raises_and_is_judged_once_that_is_fixed(tmp_path):
    model = Fragile()
    model.repaired = tmp_path / "repaired"
    with pytest.raises(ordalia.OrdaliaError, match=r"(?s)test_run\.py.*not repaired yet.*The history was saved"):
        ordalia.run(server("counts"), **TEST | dict(model=model), **FLAGS, results=tmp_path)
    run = (tmp_path / "latest").resolve()
    assert not (run / "verdict.json").exists()
    model.repaired.touch()
    report = lambda *flags, **where: (
        subprocess.run([_program.find(), "results", "report", run, *flags], stdin=subprocess.DEVNULL, **where).returncode
    )
    # From another directory it counts as the run of a stranger, whose programs need consent.
    assert (report(cwd="/"), report("--yes", cwd="/")) == (254, 0)
    assert json.loads((run / "verdict.json").read_text())["valid"] is True


class Misspelt(counter.Client):
    def invoke(self, op):
        return super().invoke(op) if op.f == "add" else self.sever


def test_a_client_that_raises_at_the_end_is_not_held_against_the_server(ordalia_run):
    result = ordalia_run(server("counts"), **TEST | dict(client=Misspelt), **FLAGS, liveness="2s", expect="unknown")
    assert "AttributeError" in result.summary


class Suspicious(counter.Client):
    def invoke(self, op):
        total = super().invoke(op)
        assert total % 7, "seven is unlucky"
        return total


def test_a_failed_assertion_in_a_client_is_a_finding(ordalia_run):
    result = ordalia_run(server("counts"), **TEST | dict(client=Suspicious), **FLAGS, liveness="2s", expect="invalid")
    assert "client-assertion" in [finding["kind"] for finding in result.findings]


class Digits(ordalia.Workload):
    """Adds the last digit of the total that it was given."""

    final = counter.Workload.final

    def script(self, rng, client):
        outcome = yield ordalia.Op("add", 1)
        yield ordalia.Wait(0.005)
        yield ordalia.Op("add-digit", outcome.result % 10)


def test_a_script_uses_its_results_and_has_a_final_phase_and_a_probe(ordalia_run):
    result = ordalia_run(server("counts"), **TEST | dict(workload=Digits), **FLAGS)
    *load, last = result.operations()
    assert last["f"] == "get"
    for client in (0, 1):
        own = [op for op in load if op["process"] == client and op["f"] != "get"]
        assert len(own) >= 2
        for first, second in zip(own[::2], own[1::2]):
            assert second["value"] == first["result"] % 10
            assert second["invoked_ns"] - first["completed_ns"] >= 4_000_000
    assert json.loads((result.directory / "run.json").read_text())["probe"]["kinds"] == ["add", "add-digit"]


def test_fault_settings_replace_the_default_schedule():
    target = _target.with_settings({"defaults": {"schedule": "faults.json"}}, {"faults": "kill"})
    assert target["defaults"] == {"faults": "kill"}


def test_target_check_sends_each_kind_of_operation_of_a_script(tmp_path):
    parts = _target.Parts("digits", tmp_path, **TEST | dict(workload=Digits), checkers=[])
    file = parts.write_target(_target.describe(server("counts"), Path(__file__)))
    completed = _program.call(["target", "check", str(file), "-n", "1", "-c", "2", "--client-timeout", "2s"])
    assert completed.returncode == 0, completed.stdout
    assert "workload sent: add, add-digit, get" in completed.stdout and "is ready again" in completed.stdout


def raises_later(rng, client):
    yield ordalia.Op("add", 1)
    raise KeyError("no such order")


def ends_early(rng):
    yield from [ordalia.Op("add", 1)] * 5


def yields_texts(rng):
    yield "add"


class ReturnsBytes(counter.Client):
    def invoke(self, op):
        return b"1"


@pytest.mark.parametrize(
    "part, expected",
    [
        (dict(workload=ends_early), "it ran out of operations"),
        (dict(workload=yields_texts), "expected an ordalia.Op from the workload"),
        (dict(workload=raises_later), r"(?s)test_run\.py.*in raises_later.*no such order"),
        (dict(client=ReturnsBytes), "must return a JSON-serializable value"),
        (dict(client=counter.Model), "expected an ordalia.Client"),
        (dict(model=None), "requires a .model. or .checkers"),
    ],
)
def test_a_wrong_part_gives_no_verdict(part, expected, tmp_path):
    with pytest.raises(ordalia.OrdaliaError, match=expected) as raised:
        ordalia.run(server("counts"), **TEST | part, **FLAGS, results=tmp_path)
    assert raised.value.status == 254


def test_an_unchanged_server_still_fails_its_verification(tmp_path):
    result = ordalia.run(server("wraps"), **TEST, **FLAGS, results=tmp_path)
    verification = ordalia.verify(result, jobs=1, budget="1s")
    assert verification.conclusion == "still-fails"
    with pytest.raises(AssertionError, match="STILL FAILS"):
        verification.assert_fixed()
