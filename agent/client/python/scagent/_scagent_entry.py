"""The file that a worker loads. It makes the caller's modules importable.

This package and cloudpickle are among those modules, so the file can import
only the standard library at first.
"""

from __future__ import annotations

import contextlib
import importlib.util
import json
import os
import shutil
import sys
import zipfile
from importlib.machinery import ModuleSpec, SourceFileLoader
from typing import Any, Callable

MODULES = ".scagent-modules"  # as in _worker
SETTINGS = ".scagent-settings"
LAYOUT = "layout.json"  # as in _modules

# The variable with which a worker allows files for modules, see tasks/opaque.
UNPACKED_LIST = "SCAGENT_UNPACKED_LIST"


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
    """Finds modules among sources, whose keys are slash-separated paths.

    Attributes:
        root: the directory in which the sources appear.
        places: the paths of those that appear elsewhere.
        archive: a zip in which pkgutil finds them, if they have no files.
    """

    def __init__(self, sources: dict[str, bytes]) -> None:
        self._sources = sources
        self.root = os.getcwd()
        self.places: dict[str, str] = {}
        self.archive = ""

    def find_spec(
        self, name: str, path: object = None, target: object = None
    ) -> ModuleSpec | None:
        stem = name.replace(".", "/")
        for file in (stem + "/__init__.py", stem + ".py"):
            if file in self._sources:
                return self._spec_of(name, file)
        return None

    def _spec_of(self, name: str, file: str) -> ModuleSpec | None:
        location = self.places.get(file) or join(self.root, file)
        loader = Loader(name, location, self._sources[file])
        spec = importlib.util.spec_from_file_location(
            name, location, loader=loader
        )

        if spec and spec.submodule_search_locations and self.archive:
            packed = os.path.dirname(join(self.archive, file))
            spec.submodule_search_locations.append(packed)
        return spec


def join(directory: str, name: str) -> str:
    return os.path.normpath(os.path.join(directory, name))


def unpack(archive: zipfile.ZipFile, names: list[str], to: str) -> list[str]:
    """Writes the files whose names are free, and returns these names."""
    written = []
    for name in names:
        path = join(to, name)
        with contextlib.suppress(OSError):  # an input has the name
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "xb") as file:
                written.append(name)
                file.write(archive.read(name))
    return written


def enter_work_directory(
    archive: zipfile.ZipFile, layout: dict[str, Any], finder: Finder
) -> None:
    # A child that multiprocessing spawns inherits only the path.
    sys.path.insert(0, os.path.abspath(MODULES))

    list_name = os.environ.get(UNPACKED_LIST)
    if not list_name:  # an older worker would take the files for outputs
        finder.archive = sys.path[0]
    elif written := unpack(archive, layout["files"], finder.root):
        with open(list_name, "wb") as file:
            file.writelines(os.fsencode(name) + b"\0" for name in written)


def enter_project(
    archive: zipfile.ZipFile, layout: dict[str, Any], finder: Finder, top: str
) -> None:
    """Leaves only the caller's files in the project."""
    import tempfile  # other processes start sooner without it

    finder.root = tempfile.mkdtemp(prefix="modules-")
    finder.places = {f: join(top, p) for f, p in layout["places"].items()}
    unpack(archive, layout["files"], finder.root)

    archive.close()
    moved = shutil.move(join(top, MODULES), finder.root)
    os.remove(join(top, SETTINGS))
    os.remove(__file__)

    own = [join(top, name) for name in layout["path"]]
    others = [path for path in sys.path if path != top]
    sys.path[:] = [*own, finder.root, moved, *others]


def start() -> Callable[..., list[object]]:
    work = os.environ["SCAGENT_WORKDIR"]
    with open(join(work, SETTINGS), "rb") as file:
        settings = file.read()

    with zipfile.ZipFile(join(work, MODULES)) as archive:
        layout = json.loads(archive.read(LAYOUT))
        names = [name for name in archive.namelist() if name.endswith(".py")]
        finder = Finder({name: archive.read(name) for name in names})

        if "path" in layout:
            enter_project(archive, layout, finder, work)
        else:
            enter_work_directory(archive, layout, finder)

    os.environ.pop(UNPACKED_LIST, None)
    sys.meta_path.insert(0, finder)
    importlib.invalidate_caches()

    from scagent._worker import Worker

    return Worker(settings).call


# The initializer runs during the import, because the worker removes the files
# that a call creates.
call = start()
