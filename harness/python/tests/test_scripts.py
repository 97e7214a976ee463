"""Workloads with a script for each client, at the level of the protocol."""

import json
import traceback
from pathlib import Path

import jsonschema
import pytest

import ordalia
from ordalia import Op, Wait, _load

SCHEMA = json.loads((Path(__file__).parents[2] / "docs/reference/protocol.schema.json").read_text())
UNKNOWN = {"outcome": "info", "result": None, "error": "timeout"}


def started(workload, seed=7):
    """A function that resumes the script of a client, and returns its step."""
    load = _load.Load(workload)
    assert load.handle({"type": "start", "seed": seed, "clients": 2, "nodes": 1, "keys": None})["scripts"]

    def resume(client, completion=None):
        request = {"type": "resume", "client": client, "completion": completion}
        response = load.handle(request)
        for line in (request, response):
            jsonschema.validate(line, SCHEMA)
        return response.get("operation", response)

    return resume


def ok(result):
    return {"outcome": "ok", "result": result, "error": None}


def orders(rng, client):
    while not (outcome := (yield Op("order", client))).ok:
        assert outcome.info and not outcome.fail and outcome.error == "timeout"
        yield Wait(0.25)
    yield Op("cancel", outcome.result)


def test_a_script_gets_its_own_outcomes_and_can_wait():
    resume = started(orders)
    assert [resume(0)["value"], resume(1)["value"]] == [0, 1]
    assert resume(0, UNKNOWN) == {"type": "wait", "ms": 250}
    assert resume(1, ok("id7")) == {"f": "cancel", "value": "id7", "key": None}
    assert resume(0)["f"] == "order"


class Draws(ordalia.Workload):
    def script(self, rng, client):
        yield Op("draw", rng.random())


def test_a_script_that_ends_is_started_again_with_new_random_numbers():
    resume = started(Draws())
    assert resume(0)["value"] != resume(0, ok(None))["value"]


def test_the_random_numbers_of_a_client_depend_only_on_the_seed():
    resume = started(Draws())
    of_first, of_second = resume(0), resume(1)
    assert of_first != of_second
    assert started(Draws())(1) == of_second
    assert started(Draws(), seed=8)(1) != of_second


def reads_a_missing_result(rng, client):
    outcome = yield Op("order")
    yield Op("cancel", outcome.result["id"])


def takes_the_outcome_for_a_bool(rng, client):
    if (yield Op("order")):
        return


def forgets_yield_from(rng, client):
    yield Op("order")
    yield orders(rng, client)


def waits_for_ever(rng, client):
    yield Op("order")
    yield Wait(float("inf"))


@pytest.mark.parametrize(
    "script, expected",
    [
        (reads_a_missing_result, "not subscriptable"),
        (takes_the_outcome_for_a_bool, "check `outcome.ok`"),
        (forgets_yield_from, "use `yield from`"),
        (waits_for_ever, "expected a wait of 0 or more seconds"),
    ],
)
def test_a_mistake_has_the_line_of_the_script_and_the_outcome(script, expected):
    resume = started(script)
    resume(1)
    with pytest.raises(TypeError, match=expected) as raised:
        resume(1, UNKNOWN)
    shown = "".join(traceback.format_exception(raised.value))
    assert f"in {script.__name__}" in shown and "client 1, after Outcome(type='info'" in shown


def has_no_step(rng, client):
    yield from ()


def is_no_generator(rng, client):
    return [Op("order")]


@pytest.mark.parametrize("script, expected", [(has_no_step, "returned 1,000 times"), (is_no_generator, "must be a generator")])
def test_a_script_without_steps_is_refused(script, expected):
    with pytest.raises(Exception, match=expected):
        started(script)(0)


class Both(Draws):
    def operations(self, rng):
        yield Op("draw")


@pytest.mark.parametrize("workload, found", [(Both, "both"), (ordalia.Workload, "neither")])
def test_a_workload_has_either_operations_or_a_script(workload, found):
    with pytest.raises(TypeError, match=f"found {found}"):
        _load.has_scripts(workload)


def test_a_function_with_further_optional_arguments_is_no_script():
    assert not _load.has_scripts(lambda rng, keys=3: ())
