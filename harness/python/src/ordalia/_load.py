"""Handles workload requests, using either a single operation stream or one script per client."""

import inspect
import itertools
import math
from collections.abc import Callable, Generator, Iterable, Iterator
from random import Random
from typing import Any

from . import _values
from ._operations import Op, Outcome, Wait
from ._roles import Workload

Message = dict[str, Any]

# A script may end before its first step, for example by chance. If it does so this often in a row, it would never have one.
MAX_EMPTY_RUNS = 1_000


def has_scripts(workload: Any) -> bool:
    """Whether a workload, its class or a generator function has a script for each client. Raises a TypeError if that is unclear."""
    cls = workload if isinstance(workload, type) else type(workload)
    if not issubclass(cls, Workload):
        parameters = inspect.signature(workload).parameters.values()
        positional = [one for one in parameters if one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD)]
        return sum(one.default is one.empty for one in positional) > 1
    has_operations = cls.operations is not Workload.operations
    has_script = cls.script is not Workload.script
    if has_operations == has_script:
        found = "both" if has_script else "neither"
        raise TypeError(f"expected either `operations` or `script` in the {cls.__name__} workload, found {found}")
    return has_script


class Load:
    """A `Workload` or a generator function, with the state of its generators."""

    def __init__(self, workload: Any) -> None:
        self.workload = workload
        self.operations: Iterator[Op] = iter(())
        self.scripts: list[Script] = []

    def handle(self, request: Message) -> Message:
        match request["type"]:
            case "start":
                return self.start(request)
            case "next":
                return {"type": "next_ok", "operations": _all_fields(itertools.islice(self.operations, request["count"]))}
            case "resume":
                return self.scripts[request["client"]].handle(request.get("completion"))
            case "final":
                ops = self.workload.final(request["keys"]) if isinstance(self.workload, Workload) else ()
                return {"type": "final_ok", "operations": _all_fields(ops)}
        raise ValueError(f"expected a workload request, found {request}")

    def start(self, request: Message) -> Message:
        is_class = isinstance(self.workload, Workload)
        if is_class:
            for setting in ("clients", "nodes", "keys"):
                vars(self.workload).setdefault(setting, getattr(self.workload, setting, request[setting]))
        seed = request["seed"]
        if not has_scripts(self.workload):
            generate = self.workload.operations if is_class else self.workload
            self.operations = iter(generate(Random(seed)))
            return {"type": "start_ok"}
        script = self.workload.script if is_class else self.workload
        # With one source of random numbers for all, the choices of a client would depend on the timing of the others.
        self.scripts = [Script(script, Random(f"{seed}/{client}"), client) for client in range(request["clients"])]
        return {"type": "start_ok", "scripts": True}


class Script:
    """The script of one client, which is started again whenever it ends."""

    def __init__(self, function: Callable[[Random, int], Any], rng: Random, client: int) -> None:
        self.function = function
        self.rng = rng
        self.client = client
        self.running: Generator[Any, Outcome | None, Any] | None = None

    def handle(self, completion: Message | None) -> Message:
        """The next step, after an operation that has ended in this way."""
        outcome = None
        if completion is not None:
            outcome = Outcome(completion["outcome"], completion["result"], completion.get("error"))
        try:
            return self.step_fields(self.resume(outcome))
        except Exception as error:
            after = "" if outcome is None else f", after {outcome!r}"
            error.add_note(f"in the script for client {self.client}{after}")
            raise

    def resume(self, outcome: Outcome | None) -> Any:
        if self.running is not None:
            try:
                return self.running.send(outcome)
            except StopIteration:
                pass
        for _ in range(MAX_EMPTY_RUNS):
            running = self.function(self.rng, self.client)
            if not isinstance(running, Generator):
                raise TypeError(f"a script must be a generator that uses `outcome = yield Op(...)`, but it returned {running!r}")
            self.running = running
            for step in running:
                return step
        raise RuntimeError(f"expected an operation or a wait, but the script returned {MAX_EMPTY_RUNS:,} times in a row without yielding")

    def step_fields(self, step: Any) -> Message:
        if isinstance(step, Op):
            return {"type": "resume_ok", "operation": _fields(step)}
        if isinstance(step, Wait) and isinstance(step.seconds, (int, float)) and 0 <= step.seconds < 2**32:
            return {"type": "wait", "ms": math.ceil(step.seconds * 1_000)}
        expected = "a wait of 0 or more seconds" if isinstance(step, Wait) else "an ordalia.Op or an ordalia.Wait"
        hint = "; use `yield from` to delegate to another generator" if isinstance(step, Generator) else ""
        error = TypeError(f"expected {expected}, but the script yielded {step!r}{hint}")
        # If the error is raised in the script, its traceback has the line of the `yield`.
        assert self.running is not None
        self.running.throw(error)
        raise error


def _all_fields(ops: Iterable[Op]) -> list[Message]:
    return [_fields(op) for op in ops]


def _fields(op: Op) -> Message:
    if not isinstance(op, Op):
        hint = "; only a script can wait" if isinstance(op, Wait) else ""
        raise TypeError(f"expected an ordalia.Op from the workload, found {op!r}{hint}")
    return op._replace(value=_values.encode(op.value))._asdict()
