"""Provides the `ordalia_run` fixture and the --ordalia-seed and --ordalia-results flags.

pytest loads this plugin automatically.
"""

import contextlib
import os
import shlex
import time
from collections.abc import Callable
from typing import Any

import pytest

from . import OrdaliaError, Result, _program, run

# The seconds between two lines of progress. A shorter test prints none.
PROGRESS_PERIOD = 10


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("ordalia")
    group.addoption("--ordalia-seed", type=int, metavar="SEED", help="use this seed for every test, to reproduce its operations and faults")
    group.addoption("--ordalia-results", default="results", metavar="DIRECTORY", help="directory in which to store runs (default: results)")


@pytest.fixture
def ordalia_run(request: pytest.FixtureRequest) -> Callable[..., Result]:
    """Runs a test like `ordalia.run`, and fails it unless the verdict matches `expect` ("valid" by default)."""

    def run_and_judge(node: Any, *, expect: str = "valid", **settings: Any) -> Result:
        if (seed := request.config.getoption("--ordalia-seed")) is not None:
            settings["seed"] = seed
        usual = {"name": request.node.name, "results": request.config.getoption("--ordalia-results")}
        token = _program.on_progress.set(_progress_printer(request))
        try:
            result = run(node, **(usual | settings))
        except OrdaliaError as error:
            problem = f"the test did not produce a verdict:\n{error}"
        else:
            if result.verdict == expect:
                return result
            command = shlex.join(["pytest", _test_argument(request), f"--ordalia-seed={result.seed}"])
            problem = f"expected {expect}, found {result.verdict}\n\n{result.summary}\nreproduce   {command}"
        finally:
            _program.on_progress.reset(token)
        pytest.fail(problem, pytrace=False)

    return run_and_judge


def _progress_printer(request: pytest.FixtureRequest) -> Callable[[str], None]:
    """Returns a function that occasionally prints a line to pytest's terminal, although the test's output is captured."""
    terminal = request.config.pluginmanager.get_plugin("terminalreporter")
    capture = request.config.pluginmanager.get_plugin("capturemanager")
    due = time.monotonic() + PROGRESS_PERIOD

    def show(line: str) -> None:
        nonlocal due
        if terminal is None or time.monotonic() < due:
            return
        due = time.monotonic() + PROGRESS_PERIOD
        with capture.global_and_fixture_disabled() if capture else contextlib.nullcontext():
            terminal.write_line(f"{request.node.name}: {line}")

    return show


def _test_argument(request: pytest.FixtureRequest) -> str:
    """The argument that selects this test, in the directory in which pytest was started. Its id is relative to the rootdir."""
    file = os.path.relpath(request.path, request.config.invocation_params.dir)
    _, separator, names = request.node.nodeid.partition("::")
    return f"{file}{separator}{names}"
