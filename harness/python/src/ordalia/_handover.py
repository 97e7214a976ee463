"""Hands the parts of a test over to the processes that serve them.

They are pickled. That stores a class or a function by its name, so a process imports the file again. A stored run is therefore
judged by the present code of its model.
"""

import importlib.util
import io
import os
import pickle
import sys
from typing import Any

from ._errors import OrdaliaError

# The name of the user's script in the serving processes. With another name than __main__, its test does not begin again there.
SCRIPT = "__ordalia_script__"

is_serving = False


class _Pickler(pickle.Pickler):
    """Notes the modules of all classes and functions."""

    def __init__(self, file: io.BytesIO, modules: set[str]) -> None:
        super().__init__(file)
        self.modules = modules

    def reducer_override(self, item: Any) -> Any:
        self.modules.add(getattr(item, "__module__", None) or "builtins")
        return NotImplemented


def dump(parts: dict[str, Any]) -> bytes:
    """The content of the file from which `load` takes each part."""
    modules: set[str] = set()
    pickled = {name: _pickle(name, part, modules) for name, part in parts.items()}
    files = {name: getattr(sys.modules.get(name), "__file__", None) for name in sorted(modules)}
    path = [os.path.abspath(directory) for directory in sys.path]
    return pickle.dumps((path, {name: os.path.abspath(file) for name, file in files.items() if file}, pickled))


def _pickle(name: str, part: Any, modules: set[str]) -> bytes:
    own: set[str] = set()
    try:
        _Pickler(file := io.BytesIO(), own).dump(part)
        if "__main__" in own and not os.path.isfile(getattr(sys.modules["__main__"], "__file__", "")):
            raise pickle.PicklingError("it is not defined in a file")
    except (pickle.PicklingError, AttributeError, TypeError) as error:
        return _pickle_by_value(name, part, error)
    modules |= own
    return file.getvalue()


def _pickle_by_value(name: str, part: Any, error: Exception) -> bytes:
    if not importlib.util.find_spec("cloudpickle"):
        raise OrdaliaError(
            f"cannot pickle the {name} to run it in a separate process: {error}; "
            "define it at the top level of a file, or install cloudpickle, which supports definitions in functions and notebooks"
        ) from None
    return bytes(importlib.import_module("cloudpickle").dumps(part))


class _Unpickler(pickle.Unpickler):
    def __init__(self, data: bytes, files: dict[str, str]) -> None:
        super().__init__(io.BytesIO(data))
        self.files = files

    def find_class(self, module: str, name: str) -> Any:
        file, module = self.files.get(module), SCRIPT if module == "__main__" else module
        if file and module not in sys.modules and not _is_importable(module):
            spec = importlib.util.spec_from_file_location(module, file)
            assert spec and spec.loader, f"{file} is not a Python module"
            sys.modules[module] = importlib.util.module_from_spec(spec)
            spec.loader.exec_module(sys.modules[module])
        return super().find_class(module, name)


def _is_importable(module: str) -> bool:
    try:
        return importlib.util.find_spec(module) is not None
    except ImportError:
        return False


def load(file: str, name: str) -> Any:
    """One part of a test, with the modules that define it."""
    global is_serving
    is_serving = True
    with open(file, "rb") as stored:
        sys.path[:], files, pickled = pickle.load(stored)
    return _Unpickler(pickled[name], files).load()
