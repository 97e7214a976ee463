"""Base classes for the components of a test."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Generator, Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from ._operations import Finding, Op, Operation, Wait

if TYPE_CHECKING:
    from random import Random


class Node(NamedTuple):
    """A cluster node's name and client address."""

    name: str
    """The node's name, such as "n1"."""
    host: str
    """The node's IP address."""
    port: int
    """The port on which the node accepts client connections."""


class Client(ABC):
    """Performs operations against a single node, one at a time.

    Each client runs in its own process, which may be killed if an operation times out.
    """

    def open(self, node: Node) -> None:
        """Connects to a node. Called before the first operation, and again after each exception.

        An exception raised by this method is a definite error, because the operation has not started yet.
        """

    @abstractmethod
    def invoke(self, op: Op) -> Any:
        """Performs an operation once, without retrying, and returns a JSON-serializable result.

        If the system rejects the operation because of its current state, as with a failed precondition, return a result
        such as False. Raise `DefiniteError` if the node could not process the operation and it definitely had no
        effect. Any other exception makes the operation indeterminate. A failed `assert` is also reported as a finding.
        """

    def close(self) -> None:
        """Releases the resources acquired by `open`. Called after `invoke` raises an exception."""


class Workload:
    """Generates a test's operations. Define `operations`, or define `script` if they depend on earlier results.

    If you do not need final operations, you can instead use a generator function with the same parameters as either
    method.
    """

    rare: Collection[str] = ()
    """The names of operations that are not required to succeed in every run.

    All other operations must succeed in every run, including on every node after the faults are healed.
    """

    clients: int
    """The number of concurrent clients. Like `nodes` and `keys`, it is set before `operations` or `script` is called."""
    nodes: int
    """The number of nodes."""
    keys: int | None
    """The number of keys requested by `--keys` or by a search, if any."""

    def operations(self, rng: Random) -> Iterable[Op]:
        """Yields an infinite stream of operations. Use `rng` for all random choices so that they are reproducible.

        Operations are prefetched and dispatched to any idle client, so they cannot depend on earlier results.
        """
        raise NotImplementedError

    def script(self, rng: Random, client: int) -> Generator[Op | Wait, Any, object]:
        """Generates the operations for a single client.

        `outcome = yield Op(...)` performs an operation and returns its `Outcome`, and `yield Wait(seconds)` pauses the
        client. Each client runs the script with its zero-based index and its own `rng`. When a script returns, it is
        restarted with the same `rng`. All scripts run cooperatively on one thread, so they can share attributes without
        locking but must not block.
        """
        raise NotImplementedError

    def final(self, keys: Sequence[Any]) -> Iterable[Op]:
        """Returns the operations that observe the final state after all faults are healed.

        `keys` contains every key that the test used. Final operations may run concurrently and are retried on failure.
        If they are all named `read`, `get` or `scan`, each is sent to every node that serves clients, possibly more
        than once. If there are no final operations and the test has a model, Ordalia reissues one earlier operation per
        key, preferring a read.
        """
        return ()


class Model(ABC):
    """The sequential specification of an object. Each key's history must be linearizable with respect to the model."""

    reads: Collection[str] = ()
    """The names of read-only operations. Declaring them speeds up the search and produces smaller findings."""

    refusals: Collection[str] = ()
    """The names of operations, such as cas, that are passed to `step` even if the object's state made them fail.

    Use this for histories recorded by other tools.
    """

    needs: Collection[str] = ()
    """The extra operation attributes that the model requires: "key", "process" or "time". Each slows down checking."""

    def init(self) -> Any:
        """Returns the initial state.

        Equivalent states must compare equal, and distinct states must have distinct `repr` strings.
        """
        return None

    @abstractmethod
    def step(self, state: Any, op: Operation) -> tuple[bool, Any]:
        """Returns whether `op` and its result are legal in `state`, together with the next state.

        This method must be pure and must not mutate its arguments. The search also calls it for orderings that never
        occurred. An indeterminate operation's result is `UNKNOWN`; if you compare it using ==, both outcomes of the
        comparison are explored.
        """


class Checker(ABC):
    """Checks a property of the entire history.

    The first paragraph of your subclass's docstring should state the guarantee being checked.
    """

    eventual: bool | Collection[str] = False
    """Whether the property only has to hold eventually, or the kinds of findings that waiting may resolve.

    Ordalia repeats the workload's final operations until `check` yields no such findings, or until their number has not
    decreased for the liveness limit. Base these findings on the last read from each node. Any other violation ends the
    wait immediately.
    """

    @abstractmethod
    def check(self, history: Sequence[Operation]) -> Iterable[Finding]:
        """Yields any violations. `history` contains every operation, regardless of outcome, in invocation order."""

    @abstractmethod
    def observes(self, op: Operation) -> bool:
        """Returns whether the result of an "ok" operation reflects the effect of another operation.

        If no operation observes another, the verdict is unknown. This prevents a system that stores nothing from
        passing.
        """
