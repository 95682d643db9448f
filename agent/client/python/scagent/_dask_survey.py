"""Finds the parts of a Dask task that only work on the caller's host."""

from __future__ import annotations

import contextlib
import fnmatch
import os
import pickle
import sys
import threading
import types
from pathlib import Path, PurePath
from typing import Any

from ._dask_worker import is_store
from ._project import Project
from ._versions import closure_of, globals_of, is_importable

SKIPPED = "skipped"
SCALARS = frozenset({int, float, bytes, type(None)})
LOCK = type(threading.Lock())

# Checking a possible path costs system calls, and a graph may have millions.
MAX_EXAMINED = 10_000


class LocalPaths:
    """Recognizes paths that refer to files on this host.

    Args:
        tops: an absolute path matches if it is in one of these directories.
        inputs: the executor's inputs. A relative path matches if it starts
            with an entry of the current directory that these don't upload.
    """

    def __init__(self, tops: list[str], inputs: list[str]) -> None:
        self._prefixes = tuple(
            scheme + top
            for top in {*tops, *(Path(top).as_posix() for top in tops)}
            for scheme in ("", "file://")
        )

        self._unsent: set[str] = set()
        with contextlib.suppress(OSError):
            self._unsent = set(os.listdir())
        for path in (Path(word.rpartition(":")[2]) for word in inputs):
            pattern = next(iter(path.parts), "*")
            self._unsent -= set(fnmatch.filter(self._unsent, pattern))

    def has(self, text: str, is_path: bool) -> bool:
        if text.startswith(self._prefixes):
            return self._is_below_top(text)

        # A plain word is more likely the name of a column.
        if is_path or "/" in text or "." in text:
            return text.removeprefix("./").partition("/")[0] in self._unsent
        return False

    def _is_below_top(self, text: str) -> bool:
        if text.startswith(os.path.join(sys.prefix, "lib")):
            return False

        rests = (text[len(p):] for p in self._prefixes if text.startswith(p))
        return any(rest[:1] in ("", "/", os.sep) for rest in rests)


class UnsentPaths:
    """Recognizes existing files that aren't uploaded with the project.

    They are outside it, or in one of the excluded directories in emptied.
    """

    def __init__(self, project: Project, emptied: list[str]) -> None:
        self._project = project
        self._emptied = tuple(f"{name}/" for name in emptied)
        self._examined: set[str] = set()

    def has(self, text: str, is_path: bool) -> bool:
        """Reports whether text is such a path, the first time it is seen."""
        path = text.removeprefix("file://")
        may_be_path = is_path or "/" in path.strip("/") or "." in path[1:-1]
        if not may_be_path or path in self._examined:
            return False
        if len(self._examined) >= MAX_EXAMINED:
            return False

        self._examined.add(path)
        if path.startswith(sys.prefix) or not os.path.exists(path):
            return False

        name = self._project.name_of(path)
        return not name or f"{name}/".startswith(self._emptied)


class _Nowhere:
    def write(self, data: object) -> None:
        pass


class Survey(pickle.Pickler):
    """Inspects the objects that would be pickled with a task.

    Attributes:
        path: a local path that the task contains, or None.
        stores: whether the task writes a chunk of an array.
        locks: whether it contains a thread lock, which can't be pickled.
        shuffles: whether it opens the files of a disk shuffle.
    """

    def __init__(self, task: object, paths: LocalPaths | UnsentPaths):
        super().__init__(_Nowhere(), 5, buffer_callback=lambda _: None)
        self.path: str | None = None
        self.stores = False
        self.locks = False
        self.shuffles = False

        self._paths = paths
        self._functions: set[object] = set()
        self._left = [task]
        while self._left:
            with contextlib.suppress(Exception):  # the call will report it
                self.dump(self._left.pop())

    def persistent_id(self, obj: Any) -> str | None:
        cls = type(obj)
        if cls in SCALARS:
            return None
        if cls is str or issubclass(cls, PurePath):
            if self._paths.has(str(obj), cls is not str):
                self.path = str(obj)
            return SKIPPED

        if issubclass(cls, types.FunctionType):
            self._add_function(obj)
            return SKIPPED
        if cls is LOCK:
            self.locks = True
            return SKIPPED
        if issubclass(cls, type):
            self.shuffles |= str(obj.__module__).startswith("partd.")
            return SKIPPED
        return SKIPPED if issubclass(cls, types.ModuleType) else None

    def _add_function(self, function: types.FunctionType) -> None:
        self.stores |= is_store(function)
        if function in self._functions or is_importable(function):
            return

        self._functions.add(function)
        self._left += [*closure_of(function), function.__defaults__]
        self._left += globals_of(function).values()
