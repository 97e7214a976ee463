"""The package and the guide against the published schema."""

import json
import re
import subprocess
import sys
from pathlib import Path

import jsonschema

import ordalia
from ordalia import _serve

HARNESS = Path(__file__).parents[2]
SCHEMA = json.loads((HARNESS / "docs/reference/protocol.schema.json").read_text())


def test_the_lines_in_the_description_of_the_protocol_fit():
    lines = re.findall(r"^[→←] (.*)$", (HARNESS / "docs/reference/protocol.md").read_text(), re.MULTILINE)
    assert len(lines) > 10
    for line in lines:
        jsonschema.validate(json.loads(line), SCHEMA)


def test_the_answers_of_a_model_fit():
    operations = [{"f": "read", "value": None, "result": result, "outcome": "ok"} for result in (None, 1)]
    request = json.dumps({"type": "step", "states": ["None"], "operations": operations, "steps": [[0, 0], [0, 1]]})
    output = subprocess.check_output([sys.executable, HARNESS / "examples/models/cas_register.py"], input=request + "\n", text=True)
    responses = [json.loads(line) for line in output.splitlines()]
    assert responses[1]["results"] == [[True, "None"], False]
    for response in responses:
        jsonschema.validate(response, SCHEMA)


class Unique(ordalia.Checker):
    """No two orders have
    the same number.

    A dict finds them.
    """

    def check(self, history):
        return []

    def observes(self, op):
        return True


class Inherits(Unique):
    pass


def test_the_promise_of_a_checker_is_the_first_paragraph_of_its_docstring():
    for checker in (Unique(), Inherits()):
        ready, _ = _serve._server(checker, [])
        assert ready["about"] == "no two orders have the same number"
