"""Speaks the protocol of harness/docs/reference/protocol.md for a client, a workload, a model or a checker."""

from __future__ import annotations

import faulthandler
import functools
import gc
import itertools
import json
import os
import signal
import sys
from collections.abc import Callable, Iterable, Sequence
from typing import IO, Any, cast

from . import _values
from ._errors import DefiniteError, IndefiniteError
from ._operations import Finding, Op, Operation
from ._roles import Checker, Client, Model, Node, Workload
from ._steps import Steps

VERSION = 1

Message = dict[str, Any]
Server = tuple[Message, Callable[[Message], Message]]

# The error codes of Maelstrom.
UNAVAILABLE, CRASH, NO_KEY, MISMATCH = 11, 13, 20, 22


def serve(part: Any, arguments: Sequence[str] | None = None) -> None:
    """Serves requests from the `ordalia` binary using a model, checker, workload or client (an instance or a class).

    Call this at the end of a script that you pass to `ordalia check --model ./model.py` or use as a command in a target
    file. Clients read the `{id} {client}` arguments from the command line. You do not need to call this when using
    `run` or `check`.
    """
    requests, output = protect_output()
    faulthandler.register(signal.SIGQUIT, all_threads=False)
    ready, handle = _server(part() if isinstance(part, type) else part, sys.argv[1:] if arguments is None else arguments)
    encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode
    responses = (handle(_values.decode(line)) for line in requests)
    for message in itertools.chain([{"type": "ready", "version": VERSION, **ready}], responses):
        output.write(encode(message) + "\n")
        output.flush()


@functools.cache
def protect_output() -> tuple[IO[str], IO[str]]:
    """Returns the standard input and output. From then on `print` and child processes write to the standard error."""
    streams = open(os.dup(0), encoding="utf-8"), open(os.dup(1), "w", encoding="utf-8")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    return streams


def _server(part: Any, arguments: Sequence[str]) -> Server:
    match part:
        case Client():
            name, address = arguments
            host, port = address.rsplit(":", 1)
            return {}, _Session(part, Node(name, host.strip("[]"), int(port))).handle
        case Model():
            return _model(part)
        case Checker():
            eventual = part.eventual if isinstance(part.eventual, bool) else names(part, "eventual")
            return {"about": _guarantee(part), "eventual": eventual}, functools.partial(_check, part)
        case _ if isinstance(part, Workload) or callable(part):
            from ._load import Load  # Not at the top, because each client imports this module.

            return {}, Load(part).handle
    raise TypeError(f"expected a Client, a Workload, a generator function, a Model or a Checker, found {part!r}")


def names(part: object, attribute: str) -> list[str]:
    """An attribute that lists names. A single text would be taken for its letters."""
    found = getattr(part, attribute, ())
    return [found] if isinstance(found, str) else list(found)


def _model(model: Model) -> Server:
    steps = Steps(model)
    # A search makes millions of small objects, and most states stay.
    gc.set_threshold(100_000)
    ready = {name: names(model, name) for name in ("reads", "refusals", "needs")}
    return {"init": steps.name(model.init()), **ready}, steps.handle


def _guarantee(checker: Checker) -> str | None:
    """The first paragraph of the docstring of a checker's class or of its nearest base, in the form of a clause."""
    bases = type(checker).__mro__
    docstrings = [base.__doc__ for base in bases[: bases.index(Checker)] if base.__doc__]
    if not docstrings:
        return None
    lines = itertools.takewhile(str.strip, docstrings[0].strip().splitlines())
    text = " ".join(line.strip() for line in lines).rstrip(".")
    # A first word such as SQL keeps its capitals.
    if not text[1:2].isupper():
        text = text[:1].lower() + text[1:]
    return text or None


def _check(checker: Checker, request: Message) -> Message:
    history = [Operation(fields) for fields in request["operations"]]
    observed = sum(op.outcome == "ok" and bool(checker.observes(op)) for op in history)
    findings = [_finding(finding) for finding in _findings(checker, history)]
    return {"type": "check_ok", "observed": observed, "findings": findings}


def _findings(checker: Checker, history: list[Operation]) -> Iterable[Finding]:
    found = checker.check(history)
    if not isinstance(found, Iterable) or isinstance(found, (Finding, str, dict)):
        raise TypeError(f"{type(checker).__name__}.check must yield findings or return a list of them, but returned {found!r}")
    # A generator may return findings too, which a loop over it would drop.
    yield from (yield from cast(Any, found)) or ()


def _finding(finding: Finding) -> Message:
    if not isinstance(finding, Finding):
        raise TypeError(f"expected an ordalia.Finding, found {finding!r}")
    return {**finding._asdict(), "operations": [op.index for op in finding.operations]}


class _Session:
    """A client with its connection."""

    def __init__(self, client: Client, node: Node) -> None:
        self.client, self.node, self.is_open = client, node, False
        self.reported_errors: set[type] = set()

    def handle(self, request: Message) -> Message:
        op = _operation(request)
        try:
            if not self.is_open:
                self.client.open(self.node)
                self.is_open = True
            result = self.client.invoke(op)
        except Exception as error:
            return self.fail(error)
        return _success(request["type"], result)

    def fail(self, error: Exception) -> Message:
        code = UNAVAILABLE if isinstance(error, DefiniteError) or not self.is_open else CRASH
        if not isinstance(error, (DefiniteError, IndefiniteError)) and type(error) not in self.reported_errors:
            self.reported_errors.add(type(error))
            sys.excepthook(type(error), error, error.__traceback__)
        response = {"type": "error", "code": code, "text": f"{type(error).__name__}: {str(error) or _source(error)}"}
        if cause := self.cause(error):
            response["cause"] = cause
        if self.is_open:
            self.is_open = False
            try:
                self.client.close()
            except Exception:
                pass  # The connection is broken already.
        return response

    def cause(self, error: Exception) -> str | None:
        """What an exception says about the node. None if the client has raised it to report an outcome."""
        if isinstance(error, (DefiniteError, IndefiniteError)):
            return None
        # All exceptions of the library `requests` are an OSError, also that for a body which is no JSON.
        if isinstance(error, OSError) and not isinstance(error, ValueError) or not self.is_open:
            return "connection"
        return "assertion" if isinstance(error, AssertionError) else "exception"


def _source(error: Exception) -> str:
    """The line that has raised an exception, such as an `assert` without a message."""
    import traceback

    frame = traceback.extract_tb(error.__traceback__)[-1]
    return f"{frame.line} ({frame.filename.rpartition('/')[2]}, line {frame.lineno})"


def _operation(request: Message) -> Op:
    """The operation of our own workload, or of a built-in one on registers."""
    match request:
        case {"type": "invoke"}:
            return Op(request["f"], request["value"], request.get("key"))
        case {"type": "cas", "from": old, "to": new} if not request.get("create_if_not_exists"):
            return Op("cas", [old, new], request["key"])
        case {"type": "read" | "write", "key": key}:
            return Op(request["type"], request.get("value"), key)
    raise ValueError(f"a Client supports only the built-in read, write and cas requests on a key; found {request}")


def _success(kind: str, result: Any) -> Message:
    if kind == "invoke":
        try:
            json.dumps(result, allow_nan=False)
        except (TypeError, ValueError) as error:
            # The protocol has no such response type, so the run ends without blaming the system.
            return {"type": "mistake", "text": f"Client.invoke must return a JSON-serializable value: {error}"}
        return {"type": "invoke_ok", "result": _values.encode(result)}
    if kind == "cas" and not isinstance(result, bool):
        return {"type": "mistake", "text": f"for a cas, Client.invoke must return True or False, not {result!r}"}
    if kind == "cas" and not result:
        return {"type": "error", "code": MISMATCH, "text": "another value"}
    if kind == "read" and result is None:
        return {"type": "error", "code": NO_KEY, "text": "no such key"}
    return {"type": kind + "_ok", "value": result if kind == "read" else None}
