"""Operations before and after they were performed, and findings about them."""

from collections.abc import Sequence
from typing import Any, NamedTuple, NoReturn


class _Unknown:
    """The result of an operation whose outcome is unknown. Its step is repeated with each answer to each comparison."""

    answers: list[bool] = []
    """What the comparisons of the present attempt say, in order. Further ones say "equal"."""
    asked = 0

    def __eq__(self, other: object) -> bool:
        if self.asked == len(self.answers):
            self.answers = [*self.answers, True]
        self.asked += 1
        return self.answers[self.asked - 1]

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __repr__(self) -> str:
        return "<ordalia.UNKNOWN>"

    def _refuse(self, *_: object) -> NoReturn:
        raise TypeError("this operation has no result, because its outcome is unknown; compare it with ==, or test `op.result is ordalia.UNKNOWN`")

    __bool__ = __hash__ = __iter__ = __getitem__ = __len__ = __lt__ = __le__ = __gt__ = __ge__ = _refuse

    # `str(op.result) == …` and `isinstance(op.result, int)` would otherwise say no, and the operation could never take effect.
    __str__ = __format__ = _refuse
    __class__ = property(_refuse)  # type: ignore[assignment]


UNKNOWN: Any = _Unknown()
"""In a model, the `result` of an operation whose outcome is "info". A comparison with == tries both answers; any other use of it raises a TypeError."""


class Op(NamedTuple):
    """An operation that a workload yields, and a client performs. It travels as JSON, so a tuple in it arrives as a list."""

    f: str
    """The name of the operation."""
    value: Any = None
    """Its arguments."""
    key: Any = None
    """Its object. A model checks each key alone, so either all operations have a key or none has."""


class Wait(NamedTuple):
    """A pause that a script yields, such as the back-off before a retry. Only its own client waits."""

    seconds: float
    """Its length, which is rounded up to a millisecond."""


class Outcome(NamedTuple):
    """How an operation has ended, as a script gets it from `yield`. Exactly one of `ok`, `fail` and `info` is true."""

    type: str
    """"ok", "fail" or "info"."""
    result: Any = None
    """What the client has returned, after a trip through JSON. None unless it is `ok`."""
    error: str | None = None
    """Why it is not `ok`, as the history says it."""

    @property
    def ok(self) -> bool:
        """Whether the operation has taken effect."""
        return self.type == "ok"

    @property
    def fail(self) -> bool:
        """Whether the operation has certainly had no effect."""
        return self.type == "fail"

    @property
    def info(self) -> bool:
        """Whether the outcome is unknown: the operation may have taken effect, or may do so at any later time."""
        return self.type == "info"

    def __bool__(self) -> NoReturn:
        raise TypeError("an outcome is ok, fail or info; test `outcome.ok`, or look at `outcome.result`")


class Operation:
    """A recorded operation, as a model or a checker gets it.

    A checker gets all attributes. A model gets `f`, `value`, `result` and `outcome`, and what it lists in `Model.needs`.
    """

    f: str
    """The name of the operation."""
    value: Any
    """Its arguments."""
    result: Any
    """What the client has returned, after a trip through JSON. None unless it is "ok", except that a model gets `UNKNOWN` for "info"."""
    outcome: str
    """"ok", "fail" if it has had no effect, or "info" if it may take effect at any time after its invocation."""
    key: Any
    """Its object, or None."""
    process: int
    """The client that has invoked it. A client gets a new number after an "info"."""
    invoked_ns: int
    """When it was invoked, in nanoseconds since the start of the load."""
    completed_ns: int | None
    """When it was completed. None if the outcome is "info"."""
    node: str | None
    """The node that was asked."""
    error: str | None
    """Why it is not "ok"."""
    index: int
    """Its position in the history."""

    def __init__(self, fields: dict[str, Any]) -> None:
        self.__dict__ = fields
        if "invoked_ns" in fields:
            fields.setdefault("completed_ns", None)

    def __repr__(self) -> str:
        return f"Operation({', '.join(f'{name}={value!r}' for name, value in vars(self).items())})"


class Finding(NamedTuple):
    """A violation that a checker has found."""

    kind: str
    """One word for the kind of anomaly, such as "lost". Shrinking keeps it."""
    text: str
    """What has happened, as a sentence."""
    operations: Sequence[Operation] = ()
    """The operations that show it, with the wrong one last. The report draws them, and names the faults between them."""
    unknown: bool = False
    """Whether this is no violation, but a reason why the checker cannot decide."""
