"""A model gets values as they were recorded."""

import contextlib
import enum
import json

import pytest

import ordalia
from ordalia import _values


@pytest.mark.parametrize("value", [{"b": 1, "a": {2: False, 1: None}}, [2**100, -(2**64)], {"key-order": ["x"], "a": 1}, {2**70: 1}])
def test_a_value_survives_the_sorting_of_keys(value):
    stored = json.dumps(json.loads(json.dumps(_values.encode(value))), sort_keys=True)
    restored = _values.decode(stored)
    assert restored == value
    assert "key-order" in value or repr(restored) == repr(value)


class SortedScan(ordalia.Model):
    def init(self):
        return ()

    def step(self, names, op):
        if op.f == "add":
            return True, (*names, op.value)
        return list(op.result) == sorted(names), names


def test_a_model_sees_the_order_of_keys(tmp_path):
    recorder = ordalia.Recorder()
    for f, value, result in [("add", "b", None), ("add", "a", None), ("scan", None, {"b": 1, "a": 1})]:
        with recorder.record(f, value) as call:
            call.result = result
    assert ordalia.check(recorder, SortedScan, results=tmp_path).verdict == "invalid"


@pytest.mark.parametrize("use", [str, lambda result: f"{result}", lambda result: isinstance(result, int)])
def test_an_unknown_result_is_neither_a_text_nor_of_a_type(use):
    with pytest.raises(TypeError, match="ordalia.UNKNOWN"):
        use(ordalia.UNKNOWN)


class MatchingLock(ordalia.Model):
    def init(self):
        return False

    def step(self, is_held, op):
        match op.result:
            case True:
                return not is_held, True
            case False:
                return is_held, True
        return False, is_held


def test_an_unknown_result_may_match_a_constant(tmp_path):
    recorder = ordalia.Recorder()
    with contextlib.suppress(TimeoutError), recorder.record("acquire"):
        raise TimeoutError
    with recorder.record("acquire") as call:
        call.result = False
    assert ordalia.check(recorder, MatchingLock, results=tmp_path).verdict == "valid"


def test_a_member_of_an_enum_is_a_state():
    door = enum.Enum("Door", "OPEN SHUT")
    assert ordalia._steps.Steps(SortedScan()).name(door.OPEN) == "<Door.OPEN: 1>"
