"""Loads the caller's script in a worker process, like the spawn start method.

Functions and classes defined by the script's top-level code are then pickled
by name, and use the loaded script's globals. All others are pickled by value,
and use a separate namespace. There, a global has the caller's value, unless
only top-level code assigns it.

"Top-level code" here excludes the code under the __main__ guard.
"""

from __future__ import annotations

import contextlib
import functools
import importlib.util
import os
import sys
import types
from collections.abc import Iterator
from importlib.machinery import ModuleSpec
from typing import Any, NamedTuple

from . import _records, _state

NAME = _state.LOADED_MAIN

NEEDS_GUARD = (
    "With import_main=True, each worker process runs the script's top-level "
    'code. Start the pool under `if __name__ == "__main__":`.'
)


class Script(NamedTuple):
    """The caller's script, as it is sent to workers.

    Attributes:
        place: its slash-separated path in the work directory.
        package: the package that contains it, if it was run with python -m.
        names: the globals that only top-level code assigns.
        definitions: the functions and classes that only top-level code
            defines.
        logs: the caller's log files, which top-level code may open again.
        relative_logs: some of these, by their path in the work directory.
    """

    source: bytes
    place: str
    package: str
    names: frozenset[str]
    definitions: frozenset[str]
    logs: _records.CallerLog | None
    relative_logs: dict[str, str]

    def defines(self, definition: Any) -> bool:
        """Reports whether top-level code defines this object."""
        is_sentinel = type(definition) in _state.SENTINELS
        attribute = "__name__" if is_sentinel else "__qualname__"
        name = getattr(definition, attribute, "")
        first = name.partition(".")[0]
        if first not in self.names and first not in self.definitions:
            return False

        try:
            return find(name) is definition
        except AttributeError:
            return False


def find(qualname: str) -> object:
    main = sys.modules["__main__"]
    return functools.reduce(getattr, qualname.split("."), main)


_is_loading = False
_has_refused = False


def check_guard() -> None:
    """Raises RuntimeError if the script is being loaded on a worker.

    This keeps a script without a __main__ guard from starting a pool there.
    """
    global _has_refused
    if _is_loading:
        _has_refused = True
        raise RuntimeError(NEEDS_GUARD)


@contextlib.contextmanager
def loaded(script: Script | None, relay: _records.Relay) -> Iterator[None]:
    """Loads the script, and provides the context to run the initializer in.

    Globals that the initializer assigns are copied to both namespaces: the
    loaded script's, and the one for functions that are pickled by value.
    """
    if not script:
        yield
        return

    _records.caller_log = script.logs
    for place, path in script.relative_logs.items():
        relay.aliases[os.path.abspath(place)] = path

    variables = vars(_load(script))
    for name in script.names.intersection(variables):
        _state.pin("__main__", name, variables[name])

    before = dict(variables)
    yield

    for name, value in list(variables.items()):
        if name not in before or before[name] is not value:
            _state.pin("__main__", name, value)
    variables.update(_state.pinned_in("__main__"))


def _load(script: Script) -> types.ModuleType:
    global _is_loading
    path = os.path.normpath(_state.path_of(script.place))
    file = path if os.path.isfile(path) else _write_copy(script)

    module = types.ModuleType(NAME)
    module.__file__ = path
    module.__package__ = script.package
    module.__spec__ = _spec_of(script, has_file=file == path)
    sys.modules["__main__"] = sys.modules[NAME] = module

    _is_loading = True
    try:
        _import_package(script.package)
        code = compile(script.source, file, "exec", dont_inherit=True)
        exec(code, vars(module))
    finally:
        _is_loading = False

    if _has_refused:  # the script caught the error from check_guard
        raise RuntimeError(NEEDS_GUARD)
    return module


def _import_package(package: str) -> None:
    """Imports the script's package and its parents, as far as they exist.

    A namespace package is only sent if it contains other modules.
    """
    name = ""
    for part in filter(None, package.split(".")):
        name = f"{name}.{part}" if name else part
        if not importlib.util.find_spec(name):
            return
        importlib.import_module(name)


def _spec_of(script: Script, has_file: bool) -> ModuleSpec | None:
    """Returns the __spec__ that tells spawned children what to load.

    A child of multiprocessing loads the script too, unless the spec's name is
    __main__.
    """
    if has_file and not script.package:
        return None

    stem = os.path.basename(script.place).removesuffix(".py")
    parts = script.package, stem if has_file else "__main__"
    return ModuleSpec(".".join(filter(None, parts)), None)


def _write_copy(script: Script) -> str:
    """Writes the script to a temporary file, and returns its path.

    Tracebacks, inspect and Numba's cache need a real file.
    """
    import tempfile  # imported late, so that other processes start faster

    directory = tempfile.mkdtemp(prefix="script-")
    path = os.path.join(directory, os.path.basename(script.place))
    with open(path, "wb") as file:
        file.write(script.source)
    return path
