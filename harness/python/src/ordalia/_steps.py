"""The transitions of a model.

States stay in this process, so they can be any object. Ordalia knows each by its `repr`, which is also what reports show.
"""

import enum
import itertools
import marshal
from collections.abc import Iterator
from typing import Any

from ._operations import UNKNOWN, Operation
from ._roles import Model

# The most attempts for one step whose result is unknown.
MAX_ATTEMPTS = 1_000

IMMUTABLE = frozenset({type(None), bool, int, float, str, bytes})


class Steps:
    """A model with the states that it has made."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.states: dict[str, Any] = {}

    def name(self, state: Any) -> str:
        """The name of a state. Equal names must mean equal states, or the search would take one for the other."""
        name = repr(state)
        known = self.states.setdefault(name, state)
        if type(state) in IMMUTABLE and known == state:
            return name
        if repr(UNKNOWN) in name:
            raise TypeError(f"the state {name} contains an unknown result; check `op.result is ordalia.UNKNOWN` in step")
        if type(state).__eq__ is object.__eq__ and not isinstance(state, enum.Enum):  # type: ignore[comparison-overlap]
            raise TypeError(f"the state {name} has no __eq__; use a tuple, a dict or a dataclass")
        if known is not state and known != state:
            self.require_unchanged([name])
            raise TypeError(f"two unequal states have the same repr, {name}; distinct states must have distinct reprs")
        return name

    def require_unchanged(self, names: list[str]) -> None:
        for name in names:
            if (now := repr(self.states[name])) != name:
                raise self.changed(f"the state from {name} to {now}")

    def changed(self, what: str) -> Exception:
        code = self.model.step.__code__
        place = f"{type(self.model).__name__}.step ({code.co_filename}, line {code.co_firstlineno})"
        return RuntimeError(f"{place} mutated {what}; it must return a new state without modifying its arguments")

    def step_without_result(self, state: Any, op: Operation) -> tuple[bool, Any]:
        """The effect that an operation has with some result. No effect is always possible, because the search may leave it out."""
        effects: list[Any] = []
        is_legal = False
        for after in itertools.chain(self.states_by_comparison(state, op), self.states_by_identity(state, op)):
            is_legal = True
            if repr(UNKNOWN) in repr(after) or after != state and after not in effects:
                effects.append(after)
            if len(effects) > 1:
                raise _depends_on_result(effects)
            if repr(UNKNOWN) in repr(after):
                # Such a state gets an error of its own.
                break
        return is_legal, effects[0] if effects else state

    def states_by_comparison(self, state: Any, op: Operation) -> Iterator[Any]:
        """The state after each legal step, for every combination of outcomes of the comparisons with the unknown result."""
        UNKNOWN.outcomes = []
        for _ in range(MAX_ATTEMPTS):
            UNKNOWN.comparisons = 0
            is_legal, after = _checked(self.model.step(state, op))
            outcomes = UNKNOWN.outcomes[: UNKNOWN.comparisons]
            if is_legal:
                yield after
            # The last comparison that said "equal" says the opposite next time.
            while outcomes and not outcomes[-1]:
                outcomes.pop()
            if not outcomes:
                return
            UNKNOWN.outcomes = [*outcomes[:-1], False]
        raise _depends_on_result([])

    def states_by_identity(self, state: Any, op: Operation) -> Iterator[Any]:
        """The same for `is True` and `case True`, which no object can intercept. So these results themselves are tried."""
        if "UNKNOWN" in self.model.step.__code__.co_names:
            return
        for result in (True, False, None):
            op.result = result
            try:
                is_legal, after = _checked(self.model.step(state, op))
            except Exception:
                # The model does not expect such a result for this operation.
                continue
            finally:
                op.result = UNKNOWN
            if is_legal:
                yield after

    def handle(self, request: dict[str, Any]) -> dict[str, Any]:
        names, step, name_of = request["states"], self.model.step, self.name
        states = [self.states[name] for name in names]
        ops = [Operation(fields) for fields in request["operations"]]
        before = _contents(request["operations"])
        crashed = [op for op in ops if op.outcome == "info"]
        for op in crashed:
            op.result = UNKNOWN
        steps = [self.step_without_result if op.outcome == "info" else step for op in ops]
        results: list[Any] = []
        for at, index in request["steps"]:
            state = states[at]
            try:
                is_legal, after = _checked(steps[index](state, ops[index]))
            except Exception as error:
                results.append({"error": _traceback(error)})
                continue
            results.append(is_legal and (True, names[at] if after is state else name_of(after)))
        # No result is sent before this, so no verdict can rest on a state that was changed.
        self.require_unchanged([name for name, state in zip(names, states) if type(state) not in IMMUTABLE])
        for op in crashed:
            op.result = None
        if before != _contents(request["operations"]):
            raise self.changed("an operation")
        return {"type": "step_ok", "results": results}


def _depends_on_result(effects: list[Any]) -> Exception:
    return ValueError(
        f"the effect of this operation depends on its result, which is unknown: {effects}; "
        "check `op.result is ordalia.UNKNOWN` in step, and return a single state that represents every possibility"
    )


def _checked(returned: Any) -> tuple[bool, Any]:
    if type(returned) is not tuple or len(returned) != 2 or type(returned[0]) is not bool:
        raise TypeError(f"step must return a (bool, state) tuple, but returned {returned!r}")
    return returned


def _contents(operations: list[dict[str, Any]]) -> bytes | None:
    """A copy of the attributes of operations, made at the speed of C. None if one is not plain data any more."""
    try:
        # Later versions of the format depend on reference counts.
        return marshal.dumps(operations, 2)
    except ValueError:
        return None


def _traceback(error: Exception) -> str:
    import traceback

    # The first frame is ours.
    text = "".join(traceback.format_exception(type(error), error, error.__traceback__ and error.__traceback__.tb_next))
    if isinstance(error, AttributeError) and isinstance(error.obj, Operation):
        text += 'A model can access "key", "process" and "time" only if it lists them in `needs`.'
    if isinstance(error, AttributeError) and error.obj is UNKNOWN:
        text += "This operation has no result; check `op.result is ordalia.UNKNOWN` first."
    return text
