"""Tests of distributed systems under faults, with your own workload and model.

Write a `Client`, a workload and a `Model` or a `Checker`, and pass them to `run`. If you have a harness already, record its
operations with a `Recorder`, and pass that to `check`. The guide is harness/docs/how-to/python.md in the repository of Ordalia.
"""

from ._calls import check, run
from ._errors import DefiniteError, IndefiniteError, OrdaliaError
from ._faults import Fault
from ._operations import UNKNOWN, Finding, Op, Operation, Outcome, Wait
from ._recorder import Call, Recorder
from ._result import Result
from ._roles import Checker, Client, Model, Node, Workload
from ._serve import serve

__all__ = [
    "UNKNOWN",
    "Call",
    "Checker",
    "Client",
    "DefiniteError",
    "Fault",
    "Finding",
    "IndefiniteError",
    "Model",
    "Node",
    "Op",
    "Operation",
    "OrdaliaError",
    "Outcome",
    "Recorder",
    "Result",
    "Wait",
    "Workload",
    "check",
    "run",
    "serve",
]
