"""Notices edits that reach a module without a reload, as by %autoreload."""

from __future__ import annotations

import os
import sys
import time
import types
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

from ._versions import closure_of

# The pause between two searches, as a multiple of the time of one.
PAUSE_FACTOR = 20
MAX_PAUSE_SECONDS = 0.05


class _Watched(NamedTuple):
    file: Path
    stamp: object
    code: list[object]


class Edits:
    def __init__(self) -> None:
        self._watched: dict[str, _Watched] = {}
        self._next_search = 0.0

    def watch(self, name: str, file: Path) -> None:
        """Call it before the file is read."""
        self._watched[name] = _Watched(file, _stamp(file), _code_of(name))

    def find(self) -> list[tuple[str, Path]]:
        """Returns the edited modules whose old code the caller lacks."""
        start = time.perf_counter()
        if not self._watched or start < self._next_search:
            return []

        edited = [
            (name, was.file)
            for name, was in self._watched.items()
            if _stamp(was.file) != was.stamp and not _still_has(name, was.code)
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


def _still_has(name: str, code: list[object]) -> bool:
    is_same = list(map(id, _code_of(name))) == list(map(id, code))
    return is_same and name in sys.modules


def _code_of(name: str) -> list[object]:
    module = sys.modules.get(name)
    if not issubclass(type(module), types.ModuleType):
        return []

    # vars would load a lazy module.
    variables = object.__getattribute__(module, "__dict__")
    return list(_code_in(list(variables.values()), name))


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
        elif issubclass(cls, type) and value.__module__ == module:
            left += vars(value).values()
        elif callable(value):
            yield value
