"""Detects modules that were updated without a reload, as by %autoreload."""

from __future__ import annotations

import os
import sys
import time
import types
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ._versions import closure_of

# After a search for edits, wait this many times as long as it took before
# searching again, up to MAX_PAUSE_SECONDS.
PAUSE_FACTOR = 20
MAX_PAUSE_SECONDS = 0.05

AUTORELOAD = "IPython.extensions.autoreload"

# Python adds these attributes to modules and classes at run time, so they
# aren't edits.
SPECIAL = {"__annotations_cache__", "__slotnames__", "__warningregistry__"}


class _Watched:
    def __init__(self, name: str, file: Path) -> None:
        self.file = file
        self._name = name
        self._stamp = _stamp(file)
        self._code = _code_of(name)
        self._values = _values_of(name)

    def poll(self) -> bool:
        """Reports whether the file and the loaded module have both changed."""
        values = _values_of(self._name)
        if _stamp(self.file) == self._stamp:
            self._values = values  # the program's assignments are not edits
            return False

        return (
            self._name not in sys.modules
            or not _are_same(self._code, _code_of(self._name))
            or not _are_same(self._values, values)
        )


class Edits:
    def __init__(self) -> None:
        self._watched: dict[str, _Watched] = {}
        self._next_search = 0.0

    def watch(self, name: str, file: Path) -> None:
        """Starts watching a module. Call it before reading the file."""
        self._watched[name] = _Watched(name, file)

    def find(self) -> list[tuple[str, Path]]:
        """Returns the modules that were edited and updated in this process."""
        start = time.perf_counter()
        if not self._watched or start < self._next_search:
            return []

        edited = [
            (name, watched.file)
            for name, watched in self._watched.items()
            if watched.poll()
        ]

        end = time.perf_counter()
        pause = min(PAUSE_FACTOR * (end - start), MAX_PAUSE_SECONDS)
        self._next_search = end + pause
        return edited


def _stamp(file: Path) -> object:
    try:
        status = os.stat(file)
    except OSError:
        return None
    return status.st_mtime_ns, status.st_ctime_ns, status.st_size


def _are_same(old: list[object], new: list[object]) -> bool:
    return list(map(id, old)) == list(map(id, new))


def _globals_of(name: str) -> list[Any]:
    module = sys.modules.get(name)
    if not issubclass(type(module), types.ModuleType):
        return []

    # Don't use vars(), which would load a lazy module.
    variables = object.__getattribute__(module, "__dict__")
    return _without_special(variables.copy())


def _without_special(variables: dict[str, Any]) -> list[Any]:
    return [v for name, v in variables.items() if name not in SPECIAL]


def _values_of(name: str) -> list[object]:
    """Returns the values of a module's globals and class attributes.

    The list is empty unless %autoreload is loaded. In IPython 9, %autoreload
    assigns an edited constant without replacing any code, so comparing code
    would miss the edit.
    """
    if AUTORELOAD not in sys.modules:
        return []

    values = _globals_of(name)
    seen = set()
    for value in values:  # values grows, to cover nested classes
        if _is_class_of(value, name) and id(value) not in seen:
            seen.add(id(value))
            values += _without_special(vars(value).copy())
    return values


def _is_class_of(value: object, module: str) -> bool:
    return issubclass(type(value), type) and value.__module__ == module


def _code_of(name: str) -> list[object]:
    return list(_code_in(_globals_of(name), name))


def _code_in(left: list[Any], module: str) -> Iterator[object]:
    seen = set()
    while left:
        value = left.pop()
        if id(value) in seen:
            continue
        seen.add(id(value))

        cls = type(value)
        if issubclass(cls, types.FunctionType):
            yield value.__code__
            left += [*closure_of(value), *vars(value).values()]
        elif cls in (staticmethod, classmethod):
            left.append(value.__func__)
        elif cls is property:
            left += [value.fget, value.fset]
        elif _is_class_of(value, module):
            left += vars(value).values()
        elif callable(value):
            yield value
