"""Test distributed systems under faults, using a custom workload and model.

Write a `Client`, a workload, and a `Model` or `Checker`, and pass them to `run`. If you already have a test harness,
record its operations with a `Recorder` and pass the recorder to `check`. For a guide, see harness/docs/how-to/python.md
in the Ordalia repository.
"""

from ._calls import check, run, verify
from ._errors import DefiniteError, IndefiniteError, OrdaliaError
from ._faults import Fault
from ._operations import UNKNOWN, Finding, Op, Operation, Outcome, Wait
from ._recorder import Call, Recorder
from ._result import Result, Verification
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
    "Verification",
    "Wait",
    "Workload",
    "check",
    "run",
    "serve",
    "verify",
]
