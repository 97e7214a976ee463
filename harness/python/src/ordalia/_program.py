"""Locates and invokes the `ordalia` binary."""

import inspect
import os
import re
import shutil
import subprocess
import sysconfig
import tempfile
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from pathlib import Path
from typing import Any

from . import _handover
from ._errors import OrdaliaError

# The exit statuses of the verdicts valid, invalid and unknown.
VERDICTS = (0, 1, 2)

# Reads a process id, and kills that process when the input is closed. The kernel closes it however this process dies.
WATCHDOG = 'read pid && { read nothing; kill -KILL "$pid"; }'

# Receives each line of the program's progress while it runs.
on_progress: ContextVar[Callable[[str], None]] = ContextVar("on_progress", default=lambda line: None)


def find() -> str:
    """The program that $ORDALIA_PROGRAM names, or that of our wheel, or one in PATH."""
    if named := os.environ.get("ORDALIA_PROGRAM"):
        return named
    scripts = [sysconfig.get_path("scripts", sysconfig.get_preferred_scheme(kind)) for kind in ("prefix", "user")]
    if found := shutil.which("ordalia", path=os.pathsep.join([*scripts, os.environ.get("PATH", "")])):
        return found
    raise OrdaliaError("cannot find the `ordalia` binary; install the wheel, or set $ORDALIA_PROGRAM to the binary's path", 255)


def call(arguments: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs a command that has a verdict."""
    completed = _run_while_alive([find(), *arguments])
    if completed.returncode not in VERDICTS:
        raise OrdaliaError(completed.stderr.strip() or f"`ordalia` exited with status {completed.returncode}", completed.returncode)
    return completed


def _run_while_alive(command: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs a command, and kills it if this process dies first. The nodes of a test never outlive the program that started them.

    A parent-death signal would need `preexec_fn`, which can deadlock in a process with threads.
    """
    pipe, null = subprocess.PIPE, subprocess.DEVNULL
    progress = []
    with (
        tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output,
        subprocess.Popen(["/bin/sh", "-c", WATCHDOG], stdin=pipe, stdout=null, stderr=null, bufsize=0, start_new_session=True) as watchdog,
    ):
        try:
            with subprocess.Popen(command, stdin=null, stdout=output, stderr=pipe, encoding="utf-8", errors="replace") as program:
                try:
                    assert watchdog.stdin and program.stderr
                    watchdog.stdin.write(b"%d\n" % program.pid)
                    for line in program.stderr:
                        progress.append(line)
                        on_progress.get()(line.rstrip())
                    program.wait()
                finally:
                    # This has an effect only after an exception, such as KeyboardInterrupt or the timeout of a test.
                    program.kill()
        finally:
            watchdog.kill()
        output.seek(0)
        return subprocess.CompletedProcess(command, program.returncode, output.read(), "".join(progress))


def flags(given: Mapping[str, Any]) -> list[str]:
    """Keyword arguments as flags. True is a flag without a value, and False and None are left out."""
    words = []
    for name, value in given.items():
        flag = "--" + name.replace("_", "-")
        if value is True:
            words.append(flag)
        elif isinstance(value, (list, tuple)):
            words += [flag, ",".join(map(str, value))]
        elif value is not None and value is not False:
            words += [flag, str(value)]
    return words


def calling_file() -> Path | None:
    """The file whose code has called this package; None in a notebook."""
    package, frame = Path(__file__).parent, inspect.currentframe()
    while frame and Path(frame.f_code.co_filename).parent == package:
        frame = frame.f_back
    file = frame.f_globals.get("__file__") if frame else None
    return Path(file).absolute() if file and os.path.isfile(file) else None


def file_name(text: str) -> str:
    """A text as the name of a target."""
    return re.sub(r"[^A-Za-z0-9_]+", "-", text).strip("-_")[:80] or "test"


def require_outer_process() -> None:
    """A process that serves a client or a model imports its file. If that began the test again, it would never end."""
    if _handover.is_serving:
        raise OrdaliaError('every client and model process imports this file; guard the test with `if __name__ == "__main__":`')
