"""`run` and `check`, which call the program.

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
from ._result import Result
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
        node: The command of a node, with placeholders such as {listen}, {peers} and {data}. Or a whole target file, as a path that
            ends in .toml or as a dict. A command and a dict are relative to the directory of the calling file.
        client: Performs the operations.
        workload: A `Workload`, a generator function like its `operations` or its `script`, or the name of a built-in
            workload on registers.
        model: The model by which the history must be linearizable.
        checkers: Further properties of the history. An own workload needs a model or a checker.
        seed: Decides the operations and the faults. By default it is random.
        name: The name of the test in `results`. The default is that of the calling file.
        results: The directory that keeps the runs.
        flags: Flags of `ordalia run`, such as nodes=5, faults="kill,partition", time_limit="10s", rate=200, concurrency=10 and
            client_timeout="500ms", and the options of the target file. `schedule` can also be a list of `Fault`.

    Returns:
        The result, whatever its verdict is. `Result.assert_valid` raises unless that is valid.

    Raises:
        OrdaliaError: There is no verdict, for example because the model has raised or a node does not start.
    """
    from . import _program, _target

    caller = _program.calling_file()
    name = _program.file_name(name or (caller.stem if caller else "test"))
    parts = _target.Parts(name, results, client=client, workload=workload, model=model, checkers=checkers)
    if isinstance(flags.get("schedule"), (list, tuple)):
        flags["schedule"] = parts.write_script(flags["schedule"])
    file = parts.write_target(_target.with_settings(_target.describe(node, caller), flags))
    flags = {"seed": seed, "results": os.path.abspath(results), **flags}
    built_in = ["--workload", workload] if isinstance(workload, str) else []
    said = _program.call(["run", str(file), "--plain", *built_in, *_program.flags(flags)])
    return Result.of_run(said.stdout, said.stderr)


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
        history: A `Recorder`; the path of a file in any format of `ordalia check`; or events such as
            {"process": 0, "type": "invoke", "f": "put", "key": "a", "value": 1}, in the order in which they happened.
        model: The model by which the history must be linearizable, or the name of a built-in one.
        checkers: Further properties of the history.
        results: The directory that keeps the history and its report.
        flags: Flags of `ordalia check`, such as check_time="5m".

    Raises:
        OrdaliaError: There is no verdict, for example because the model has raised or the history is malformed.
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
    said = _program.call(["check", file, "--json", "--html", report, *parts.check_flags(), *_program.flags(flags)])
    return Result.of_check(said.stdout, file, report)
