"""Records a history from an existing test harness."""

import json
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import _values
from ._errors import DefiniteError


class Call:
    """An operation in progress."""

    result: Any = None
    """The operation's return value. Set this inside the `with` block."""


class Recorder:
    """Records operations from any number of threads or tasks, for use with `ordalia.check`.

    Example:
        with recorder.record("get", key="a") as call:
            call.result = store.get("a")
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lines: list[str] = []
        self._started_ns = time.monotonic_ns()
        self._idle: list[int] = []
        self._processes = 0

    @contextmanager
    def record(self, f: str, value: Any = None, *, key: Any = None) -> Iterator[Call]:
        """Records the operation performed inside the `with` block.

        The outcome is "fail" if the block raises `DefiniteError`, and "info" if it raises any other exception.
        Exceptions are re-raised.
        """
        with self._lock:
            process = self._idle.pop() if self._idle else self._processes
            self._processes = max(self._processes, process + 1)
        event = {"process": process, "f": f, "value": value} | ({} if key is None else {"key": key})
        self._add(event, "invoke")
        call = Call()
        try:
            yield call
        except BaseException as error:
            self._add(event | {"error": type(error).__name__}, "fail" if isinstance(error, DefiniteError) else "info")
            raise
        self._add(event | {"value": call.result}, "ok")

    def _add(self, event: dict[str, Any], kind: str) -> None:
        with self._lock:
            # As a text, the event no longer changes with the objects in it.
            stored = {"time": time.monotonic_ns() - self._started_ns, "type": kind, **event, "value": _values.encode(event["value"])}
            self._lines.append(json.dumps(stored, allow_nan=False))
            if kind in ("ok", "fail"):
                self._idle.append(event["process"])

    def events(self) -> list[dict[str, Any]]:
        """Returns the events recorded so far, in chronological order."""
        with self._lock:
            return [_values.decode(line) for line in self._lines]
