"""The file that a worker loads. It makes the caller's modules importable.

This package and cloudpickle are among those modules, so the file can import
only the standard library at first.
"""

from __future__ import annotations

import importlib.util
import os
import sys
import zipfile
from importlib.machinery import ModuleSpec, SourceFileLoader
from typing import Any, Callable

MODULES = ".scagent-modules"  # as in _worker


class Loader(SourceFileLoader):
    """Loads a source from memory, as if it were the file at path."""

    def __init__(self, name: str, path: str, source: bytes) -> None:
        super().__init__(name, path)
        self._source = source

    def get_data(self, path: str) -> bytes:
        return self._source if path == self.path else super().get_data(path)

    def path_stats(self, path: str) -> dict[str, Any]:
        raise OSError("a source in memory has no cached bytecode")


class Finder:
    """Finds modules among sources, whose keys are slash-separated paths."""

    def __init__(self, sources: dict[str, bytes]) -> None:
        self._sources = sources
        self._root = os.getcwd()

    def find_spec(
        self, name: str, path: object = None, target: object = None
    ) -> ModuleSpec | None:
        stem = name.replace(".", "/")
        for file in (stem + "/__init__.py", stem + ".py"):
            if file in self._sources:
                location = os.path.join(self._root, *file.split("/"))
                loader = Loader(name, location, self._sources[file])
                return importlib.util.spec_from_file_location(
                    name, location, loader=loader
                )
        return None


def start() -> Callable[..., list[object]]:
    with zipfile.ZipFile(MODULES) as archive:
        sources = {path: archive.read(path) for path in archive.namelist()}
    sys.meta_path.insert(0, Finder(sources))

    # A child that multiprocessing spawns inherits only the path.
    sys.path.insert(0, os.path.abspath(MODULES))

    from scagent._worker import Worker

    return Worker().call


# The initializer runs during the import, because the worker removes the files
# that a call creates.
call = start()
