"""`ordalia.check`, the recorder, and the guards around a model."""

import contextlib
import random

import pytest

import ordalia


class Stack(ordalia.Model):
    def init(self):
        return []

    def step(self, stack, op):
        if op.f == "push":
            return True, stack + [op.value]
        return op.result == (stack[-1] if stack else None), stack[:-1]


def history(popped, error=None):
    """Pushes 1, pushes 2 with an error, and pops."""
    recorder = ordalia.Recorder()
    with recorder.record("push", 1):
        pass
    with contextlib.suppress(Exception), recorder.record("push", 2):
        if error:
            raise error
    with recorder.record("pop") as call:
        call.result = popped
    return recorder


@pytest.mark.parametrize(
    "error, verdicts",
    [
        (None, ["invalid", "valid"]),
        (ordalia.DefiniteError, ["valid", "invalid"]),
        (ordalia.IndefiniteError, ["valid", "valid"]),
        (OSError, ["valid", "valid"]),
    ],
)
def test_only_a_definite_error_rules_out_an_effect(error, verdicts, tmp_path):
    assert [ordalia.check(history(popped, error), Stack, results=tmp_path).verdict for popped in (1, 2)] == verdicts


def test_an_invalid_result_has_its_reason_and_its_report(tmp_path):
    result = ordalia.check(history(1), Stack, results=tmp_path)
    with pytest.raises(AssertionError, match=r"returned 1, but the object must have been \[1, 2\]"):
        result.assert_valid()
    assert result.report.is_file()
    assert [(op["f"], op["result"]) for op in result.operations()] == [("push", None), ("push", None), ("pop", 1)]


class Branches(Stack):
    def step(self, stack, op):
        if op.f == "pop" and op.result == None:
            return not stack, stack
        return super().step(stack, op)


def with_crashed_pop(popped):
    recorder = history(2)
    with contextlib.suppress(OSError), recorder.record("pop"):
        raise OSError
    with recorder.record("pop") as call:
        call.result = popped
    return recorder


def test_a_crashed_operation_takes_each_branch_of_its_model(tmp_path):
    verdicts = [ordalia.check(with_crashed_pop(popped), Branches, results=tmp_path).verdict for popped in (1, None, 2)]
    assert verdicts == ["valid", "valid", "invalid"]


class KeepsItsResult(Stack):
    def step(self, stack, op):
        return op.result != 7, [op.result]


def test_an_unknown_result_cannot_become_a_state(tmp_path):
    with pytest.raises(ordalia.OrdaliaError, match="contains an unknown result"):
        ordalia.check(with_crashed_pop(1), KeepsItsResult, results=tmp_path)


class Pair(ordalia.Model):
    def step(self, pair, op):
        return (True, op.value) if op.f == "put" else (op.result == pair, pair)


def test_pairs_are_not_taken_for_keys_with_values(tmp_path):
    recorder = ordalia.Recorder()
    for f, value, result in [("put", [1, 2], [1, 2]), ("put", [3, 4], [3, 4]), ("get", [1, None], [1, 2])]:
        with recorder.record(f, value) as call:
            call.result = result
    assert ordalia.check(recorder, Pair, results=tmp_path).verdict == "invalid"


class ChangesItsState(Stack):
    def step(self, stack, op):
        stack.append(op.value)
        return True, stack


class ChangesItsOperation(Stack):
    def step(self, stack, op):
        op.value = "changed"
        return True, stack


class TossesACoin(Stack):
    def step(self, stack, op):
        return random.random() < 0.5, stack


class ReturnsOnlyItsState(Stack):
    def step(self, stack, op):
        return stack


class NeedsAProcess(Stack):
    def step(self, stack, op):
        return op.process == 0, stack


class Spins(Stack):
    def step(self, stack, op):
        while True:
            pass


@pytest.mark.parametrize(
    "model, expected",
    [
        (ChangesItsState, r"ChangesItsState.step \(.*test_check.py, line \d+\) mutated the state"),
        (ChangesItsOperation, "mutated an operation"),
        (TossesACoin, "it is not deterministic"),
        (ReturnsOnlyItsState, r"must return a \(bool, state\) tuple"),
        (NeedsAProcess, "only if it lists them in `needs`"),
        (Spins, r"(?s)it is either hanging.*test_check.py\", line \d+ in step"),
    ],
)
def test_a_faulty_model_gives_no_verdict(model, expected, tmp_path):
    with pytest.raises(ordalia.OrdaliaError, match=expected):
        ordalia.check(history(2), model, results=tmp_path, check_time="3s" if model is Spins else None)


class PopsWhatWasPushed(ordalia.Checker):
    """Each value that is popped was pushed."""

    def observes(self, op):
        return op.f == "pop" and op.result is not None

    def check(self, history):
        print("This does not disturb the protocol.")
        pushed = {op.value for op in history if op.f == "push" and op.outcome != "fail"}
        return [
            ordalia.Finding("made-up", f"{op.result} was not pushed", [op])
            for op in history
            if self.observes(op) and op.result not in pushed
        ]


def test_a_checker_passes_only_if_it_has_observed_something(tmp_path):
    results = [ordalia.check(history(popped), checkers=[PopsWhatWasPushed], results=tmp_path) for popped in (1, 7, None)]
    assert [result.verdict for result in results] == ["valid", "invalid", "unknown"]
    finding = results[1].findings[0]
    assert (finding["kind"], finding["rule"]) == ("made-up", "each value that is popped was pushed")
