"""Writes the target file of a test. It stays in the results, so that `ordalia run --replay` and `ordalia shrink` work."""

import functools
import hashlib
import json
import os
import re
import shlex
import sys
import tempfile
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from . import _handover, _load, _program
from ._errors import OrdaliaError
from ._faults import Fault
from ._roles import Checker, Client, Model, Workload
from ._serve import names

ROLES: dict[str, type] = {"client": Client, "workload": Workload, "model": Model}


@functools.cache
def _settings(program: str) -> frozenset[str]:
    """The flags that `program` accepts as defaults in a target file, except the schedule: a search generates its own."""
    schema = json.loads(_program.call(["manual", "schema", "target"]).stdout)
    return frozenset(schema["properties"]["defaults"]["properties"]) - {"schedule"}


def run_flags(flags: Mapping[str, Any]) -> list[str]:
    """Converts keyword arguments to arguments of `ordalia run`. Settings use `--set`, because some have no flag."""
    words = []
    for name, value in flags.items():
        flag = _program.flags({name: value})
        key = name.replace("_", "-")
        if flag and key in _settings(_program.find()):
            flag = ["--set", f"{key}={'true' if value is True else flag[1]}"]
        words += flag
    return words


def describe(node: Any, caller: Path | None) -> dict[str, Any]:
    """The keys of the target file that say how the nodes are started."""
    directory = caller.parent if caller else Path.cwd()
    if isinstance(node, os.PathLike) or isinstance(node, str) and node.endswith(".toml") and " " not in node:
        file = directory / node
        try:
            content = file.read_bytes()
            directory, keys = file.parent, tomllib.loads(content.decode(json.detect_encoding(content)))
        except (OSError, UnicodeDecodeError, tomllib.TOMLDecodeError) as error:
            raise OrdaliaError(f"{file}: {error}") from None
    else:
        keys = dict(node) if isinstance(node, Mapping) else {"node": {"command": node}}
    return {**keys, "directory": str(directory / keys.get("directory", ""))}


def with_settings(keys: dict[str, Any], flags: Mapping[str, Any]) -> dict[str, Any]:
    """The keys of a target file with these flags as its defaults, so that `ordalia search` on the file has the test's own settings."""
    defaults = {name.replace("_", "-"): value for name, value in keys.get("defaults", {}).items()}
    options = dict(keys.get("options", {}))
    for name, value in flags.items():
        name = name.replace("_", "-")
        if value is None or value is False:
            continue
        if isinstance(value, (list, tuple)):
            value = ",".join(map(str, value))
        if name in options:
            options[name] = {**options[name], "default": str(value)}
        elif name in _settings(_program.find()):
            defaults[name] = value
            # As on the command line, these settings replace the target's schedule.
            if name in ("faults", "fault-interval", "fault-duration", "byzantine-nodes"):
                defaults.pop("schedule", None)
    return {**keys, "defaults": defaults, "options": options}


class Parts:
    """The parts of a test that are Python objects, stored for the processes that serve them."""

    def __init__(self, name: str, results: str | os.PathLike[str], checkers: Sequence[Any], **roles: Any) -> None:
        _program.require_outer_process()
        self.name, self.roles = name, roles
        self.checkers = {_checker_name(checker): _checked("checker", checker, Checker) for checker in checkers}
        if len(self.checkers) < len(checkers):
            raise OrdaliaError("checkers are named after their classes, so each checker must have a distinct class name")
        own = {role: _checked(role, part, ROLES[role]) for role, part in roles.items() if not isinstance(part, str | None)}
        self.own = own | {f"checker-{name}": checker for name, checker in self.checkers.items()}
        self.directory = Path(results, "python").absolute()
        self.directory.mkdir(parents=True, exist_ok=True)
        self.file = self.store(_handover.dump(self.own), ".pickle")

    def store(self, content: bytes, suffix: str) -> Path:
        """A file is named by its content, so no later test changes that of a stored run."""
        file = self.directory / f"{self.name}-{hashlib.sha256(content).hexdigest()[:10]}{suffix}"
        with tempfile.NamedTemporaryFile(dir=self.directory, delete=False) as new:
            new.write(content)
        os.replace(new.name, file)
        return file

    def command(self, part: str) -> list[str]:
        return [sys.executable, "-m", "ordalia", str(self.file), part]

    def write_target(self, keys: dict[str, Any]) -> Path:
        """Writes a target file with these keys, and with the parts in place of its own client and workload."""
        if isinstance(self.roles["model"], str) or "model" in self.own and "workload" not in self.own:
            raise OrdaliaError(
                "built-in workloads provide their own model; pass either a custom workload and a custom model, or only a workload name"
            )
        keys = {"name": self.name} | {key: value for key, value in keys.items() if key not in ("requests", "errors", "workload")}
        kept = {key: value for key, value in keys.get("client", {}).items() if key == "followers_refuse"}
        keys["client"] = {**kept, "protocol": "exec", "command": [*self.command("client"), "{id}", "{client}"]}
        if "workload" in self.own:
            keys["workload"] = {"command": self.command("workload"), "rare": names(self.own["workload"], "rare")}
            keys["defaults"] = {**keys.get("defaults", {}), "workload": "own"}
        else:
            keys["defaults"] = {**keys.get("defaults", {}), "workload": self.roles["workload"]}
        if "model" in self.own:
            keys["model"] = {"command": self.command("model")}
        keys["checkers"] = keys.get("checkers", {}) | {name: {"command": self.command(f"checker-{name}")} for name in self.checkers}
        return self.store("".join(f"{_toml(key)} = {_toml(value)}\n" for key, value in keys.items()).encode(), ".toml")

    def write_script(self, steps: Sequence[Fault]) -> Path:
        """Writes a fault script."""
        for step in steps:
            if not isinstance(step, Fault):
                raise OrdaliaError(f"schedule: expected a path or a list of ordalia.Fault, found {step!r}")
        lines = [f"  {_toml(step.keys)},\n" for step in steps]
        return self.store(f"step = [\n{''.join(lines)}]\n".encode(), ".faults.toml")

    def check_flags(self) -> list[str]:
        """The flags of `ordalia check` for the model and the checkers."""
        checkers = [shlex.join(self.command(f"checker-{name}")) for name in self.checkers]
        if (model := self.roles["model"]) is None:
            return _program.flags({"checker": checkers})
        model = model if isinstance(model, str) else shlex.join(self.command("model"))
        return _program.flags({"model": model, "checker": ["linearizable", *checkers] if checkers else None})


def _checked(role: str, part: Any, base: type) -> Any:
    is_function = role == "workload" and callable(part) and not isinstance(part, type)
    if not (is_function or isinstance(part, base) or isinstance(part, type) and issubclass(part, base)):
        hint = "; pass the generator function itself, without calling it" if hasattr(part, "__next__") else ""
        raise OrdaliaError(f"expected an ordalia.{base.__name__} as the {role}, found {part!r}{hint}")
    if missing := getattr(part, "__abstractmethods__", None):
        raise OrdaliaError(f"the {role} {part.__name__} does not implement {', '.join(sorted(missing))}")
    if role == "workload":
        try:
            _load.has_scripts(part)
        except TypeError as error:
            raise OrdaliaError(str(error)) from None
    return part


def _checker_name(checker: Any) -> str:
    """`ExactlyOnce` is exactly-once."""
    name = (checker if isinstance(checker, type) else type(checker)).__name__
    return _program.file_name(re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "-", name).lower())


def _toml(value: Any) -> str:
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_toml(key)} = {_toml(inner)}" for key, inner in value.items() if inner is not None) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(_toml, value)) + "]"
    # The texts, numbers and truth values of JSON are those of TOML too.
    return json.dumps(os.fspath(value) if isinstance(value, os.PathLike) else value, ensure_ascii=False)
