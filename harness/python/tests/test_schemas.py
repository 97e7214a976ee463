"""The JSON Schemas accept all target and campaign files of the repository, and refuse mistakes."""

import json
import subprocess
import tomllib
from pathlib import Path

import jsonschema
import pytest
from ordalia import _program

ROOT = Path(__file__).parents[3]
DIRECTORIES = ["targets/systems", "harness/examples", "harness/python/examples", "harness/docs", ".ci/campaigns", "results/baselines"]


def printed_schema(kind):
    return json.loads(subprocess.check_output([_program.find(), "manual", "schema", kind]))


def documents_with(keys):
    documents = []
    for directory in DIRECTORIES:
        for path in (ROOT / directory).rglob("*.toml"):
            if "target" in path.relative_to(ROOT).parts:
                continue
            document = tomllib.loads(path.read_text())
            if keys & document.keys():
                documents.append(document)
    return documents


@pytest.mark.parametrize(("kind", "keys"), [("target", {"client"}), ("campaign", {"matrix", "include"})])
def test_the_files_of_the_repository_fit(kind, keys):
    validator = jsonschema.Draft7Validator(printed_schema(kind))
    documents = documents_with(keys)
    assert len(documents) > 5
    for document in documents:
        validator.validate(document)


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("target", 'client.protocol = "htp"'),
        ("target", 'client.protocol = "http"\nnode.comand = "server"'),
        ("target", 'client.protocol = "http"\ndefaults.time-limt = "1s"'),
        ("target", 'client.protocol = "http"\nfaults = ["kil"]'),
        ("campaign", 'matrix.mode = ["simulated"]'),
        ("campaign", "defaults.nodes = [3, 5]"),
        ("campaign", 'slurm.image = "ordalia"'),
    ],
)
def test_a_mistake_is_refused(kind, text):
    with pytest.raises(jsonschema.ValidationError):
        jsonschema.validate(tomllib.loads(text), printed_schema(kind))


def test_a_new_target_file_fits_the_schema_that_it_names(tmp_path):
    subprocess.run([_program.find(), "target", "new", tmp_path / "my-kv"], check=True)
    text = (tmp_path / "my-kv.toml").read_text()
    named = text.splitlines()[0].removeprefix("#:schema ")
    jsonschema.validate(tomllib.loads(text), json.loads((tmp_path / named).read_text()))
