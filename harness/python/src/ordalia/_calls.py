"""`run`, `verify` and `check`, which invoke the `ordalia` binary.

Each client is a process that imports this package, and starts again after a timeout. So modules that only these functions need
are imported when they are called.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from . import _values
from ._errors import OrdaliaError
from ._operations import Op, Wait
from ._recorder import Recorder
from ._result import Result, Verification
from ._roles import Checker, Client, Model, Workload

if TYPE_CHECKING:
    from random import Random

Path = str | os.PathLike[str]


def run(
    node: str | Sequence[str] | Mapping[str, Any] | os.PathLike[str],
    *,
    client: Client | type[Client],
    workload: Workload | type[Workload] | Callable[[Random], Iterable[Op]] | Callable[[Random, int], Iterable[Op | Wait]] | str,
    model: Model | type[Model] | None = None,
    checkers: Sequence[Checker | type[Checker]] = (),
    seed: int | None = None,
    name: str | None = None,
    results: Path = "results",
    **flags: Any,
) -> Result:
    """Starts a cluster, runs a workload under faults, and checks the history.

    Args:
        node: The command that starts a node, with placeholders such as {listen}, {peers} and {data}. Alternatively, a
            complete target file, passed as a .toml path or a dict. Paths in a command or dict are relative to the
            calling file's directory.
        client: The client that performs the operations.
        workload: A `Workload`, a generator function with the same parameters as `Workload.operations` or
            `Workload.script`, or the name of a built-in register workload.
        model: The model to check linearizability against.
        checkers: Additional checkers to run on the history. A custom workload requires a model or a checker.
        seed: The seed that determines the operations and faults. Defaults to a random seed.
        name: The name under which the test is stored in `results`. Defaults to the calling file's name.
        results: The directory in which runs are stored.
        flags: Target file options and `ordalia run` flags or `--set` keys, such as nodes=5, faults="kill,partition", time_limit="10s",
            rate=200, concurrency=10 or client_timeout="500ms". `schedule` also accepts a list of `Fault` objects.

    Returns:
        The result, regardless of the verdict. Call `Result.assert_valid` to raise an exception unless it is valid.

    Raises:
        OrdaliaError: The test produced no verdict, for example because the model raised an exception or a node failed
            to start.
    """
    from . import _program, _target

    if flags.keys() & {"seeds", "budget", "junit", "shard", "on"}:
        raise OrdaliaError("`run` returns the result of one test; call it once per seed instead of requesting a batch")
    caller = _program.calling_file()
    name = _program.file_name(name or (caller.stem if caller else "test"))
    parts = _target.Parts(name, results, client=client, workload=workload, model=model, checkers=checkers)
    if isinstance(flags.get("schedule"), (list, tuple)):
        flags["schedule"] = parts.write_script(flags["schedule"])
    file = parts.write_target(_target.with_settings(_target.describe(node, caller), flags))
    flags = {"seed": seed, "results": os.path.abspath(results), **flags, "plain": True, "json": True}
    built_in = ["--workload", workload] if isinstance(workload, str) else []
    completed = _program.call(["run", str(file), *built_in, *_target.run_flags(flags)])
    return Result.of_run(completed.stdout)


def verify(run: Result | Path, **flags: Any) -> Verification:
    """Tells whether a fix works, by rerunning a failing test and similar ones until one fails or the budget ends.

    Args:
        run: The invalid result of `run`, or the directory of an invalid run.
        flags: Changed options of the target file, and `ordalia verify` flags such as budget="5m".

    Raises:
        OrdaliaError: The run is corrupt or has no violation, or its test cannot be run.
    """
    from . import _program

    _program.require_outer_process()
    directory = run.directory if isinstance(run, Result) else run
    if directory is None:
        raise OrdaliaError("expected the result of `run`, because a checked history cannot be run again")
    completed = _program.call(["verify", os.fspath(directory), "--json", *_program.flags(flags)])
    return Verification(json.loads(completed.stdout))


def check(
    history: Path | Recorder | Iterable[Mapping[str, Any]],
    model: Model | type[Model] | str | None = None,
    *,
    checkers: Sequence[Checker | type[Checker]] = (),
    results: Path = "results",
    **flags: Any,
) -> Result:
    """Checks a recorded history.

    Args:
        history: A `Recorder`, the path to a file in any format that `ordalia check` supports, or a chronological
            sequence of events such as {"process": 0, "type": "invoke", "f": "put", "key": "a", "value": 1}.
        model: The model to check linearizability against, or the name of a built-in model.
        checkers: Additional checkers to run on the history.
        results: The directory in which the history and its report are stored.
        flags: Flags for `ordalia check`, such as check_time="5m".

    Raises:
        OrdaliaError: The check produced no verdict, for example because the model raised an exception or the history is
            malformed.
    """
    import tempfile

    from . import _program, _target

    if model is None and not checkers:
        raise OrdaliaError("expected a model or a checker")
    parts = _target.Parts("check", results, model=model, checkers=checkers)
    directory = tempfile.mkdtemp(prefix="check-", dir=parts.directory)
    if isinstance(history, (str, os.PathLike)):
        file = os.fspath(history)
    else:
        with open(file := os.path.join(directory, "history.jsonl"), "w", encoding="utf-8") as lines:
            events = history.events() if isinstance(history, Recorder) else history
            for event in events:
                stored = {**event, "value": _values.encode(event.get("value"), keeps_order=not isinstance(model, str))}
                if "key" in event:
                    stored["key"] = _values.encode(event["key"], keeps_order=False)
                lines.write(json.dumps(stored, allow_nan=False) + "\n")
    report = os.path.join(directory, "report.html")
    completed = _program.call(["check", file, "--json", "--html", report, *parts.check_flags(), *_program.flags(flags)])
    return Result.of_check(completed.stdout, file, report)
