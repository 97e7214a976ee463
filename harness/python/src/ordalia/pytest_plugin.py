"""The fixture `ordalia_run`, and the flags --ordalia-seed and --ordalia-results. pytest finds them by itself."""

import os
import shlex
from collections.abc import Callable
from typing import Any

import pytest

from . import OrdaliaError, Result, run


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("ordalia")
    group.addoption("--ordalia-seed", type=int, metavar="SEED", help="use this seed in each test, to repeat its operations and faults")
    group.addoption("--ordalia-results", default="results", metavar="DIRECTORY", help="where runs are kept (default: results)")


@pytest.fixture
def ordalia_run(request: pytest.FixtureRequest) -> Callable[..., Result]:
    """Like `ordalia.run`, but the test fails unless the verdict is `expect`, which is "valid" by default."""

    def run_and_judge(node: Any, *, expect: str = "valid", **settings: Any) -> Result:
        if (seed := request.config.getoption("--ordalia-seed")) is not None:
            settings["seed"] = seed
        usual = {"name": request.node.name, "results": request.config.getoption("--ordalia-results")}
        try:
            result = run(node, **(usual | settings))
        except OrdaliaError as error:
            problem = f"the test has no verdict:\n{error}"
        else:
            if result.verdict == expect:
                return result
            repeat = shlex.join(["pytest", _test_argument(request), f"--ordalia-seed={result.seed}"])
            problem = f"expected {expect}, found {result.verdict}\n\n{result.summary}\nrepeat      {repeat}"
        pytest.fail(problem, pytrace=False)

    return run_and_judge


def _test_argument(request: pytest.FixtureRequest) -> str:
    """The argument that selects this test, in the directory in which pytest was started. Its id is relative to the rootdir."""
    file = os.path.relpath(request.path, request.config.invocation_params.dir)
    _, separator, names = request.node.nodeid.partition("::")
    return file + separator + names
