"""The file that a worker loads. It makes the caller's modules importable.

This package and cloudpickle are among those modules, so the file can import
only the standard library at first.
"""

from __future__ import annotations

import contextlib
import importlib.util
import inspect
import json
import marshal
import os
import shutil
import sys
import zipfile
from importlib.machinery import ModuleSpec, SourceFileLoader
from types import CodeType
from typing import Any, Callable

MODULES = ".scagent-modules"  # as in _worker
SETTINGS = ".scagent-settings"
LAYOUT = "layout.json"  # as in _modules
BYTECODE = f"bytecode-{importlib.util.MAGIC_NUMBER.hex()}"


class Loader(SourceFileLoader):
    """Loads a module from a source in memory, as if it were the file at path.

    The code objects give copy as their file name. That file exists even if
    path doesn't, which Numba needs for its cache.

    Attributes:
        compiled: the source's code in the format of marshal, or empty.
    """

    compiled = b""

    def __init__(self, name: str, path: str, source: bytes, copy: str) -> None:
        super().__init__(name, path)
        self._source = source
        self._copy = copy

    def get_data(self, path: str) -> bytes:
        return self._source if path == self.path else super().get_data(path)

    def get_code(self, fullname: str) -> CodeType:
        # inspect finds the module of a frame by the name of its file.
        inspect.modulesbyfile[self._copy] = fullname

        if not sys.flags.optimize:
            with contextlib.suppress(EOFError, ValueError, TypeError):
                return with_file(marshal.loads(self.compiled), self._copy)
        return self.source_to_code(self._source, self._copy)


def with_file(code: CodeType, file: str) -> CodeType:
    constants = tuple(
        with_file(value, file) if isinstance(value, CodeType) else value
        for value in code.co_consts
    )
    return code.replace(co_filename=file, co_consts=constants)


class Finder:
    """Finds modules in sources, a dict keyed by slash-separated paths.

    Attributes:
        root: the directory that the modules' __file__ points into.
        places: the __file__ of each module that belongs somewhere else.
        copies: a directory with real files for the modules whose __file__
            doesn't exist, or else the zip of the sources. pkgutil can list
            both.
        compiled: the code of some sources, by its path in the zip.
    """

    def __init__(self, sources: dict[str, bytes]) -> None:
        self._sources = sources
        self.root = os.getcwd()
        self.places: dict[str, str] = {}
        self.copies = ""
        self.compiled: dict[str, bytes] = {}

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
        copy = self._copy_of(file, location)

        loader = Loader(name, location, self._sources[file], copy)
        loader.compiled = self.compiled.get(f"{BYTECODE}/{file}c", b"")
        spec = importlib.util.spec_from_file_location(
            name, location, loader=loader
        )

        if spec and spec.submodule_search_locations and self.copies:
            listed = os.path.dirname(join(self.copies, file))
            if listed not in spec.submodule_search_locations:
                spec.submodule_search_locations.append(listed)
        return spec

    def _copy_of(self, file: str, location: str) -> str:
        if not self.copies or os.path.isfile(location):
            return location

        copy = join(self.copies, file)
        return copy if os.path.isfile(copy) else location


def join(directory: str, name: str) -> str:
    return os.path.normpath(os.path.join(directory, name))


def unpack(archive: zipfile.ZipFile, names: list[str]) -> str:
    """Writes files to a new temporary directory, and returns its path."""
    import tempfile  # imported late, so that other processes start faster

    directory = tempfile.mkdtemp(prefix="modules-")
    for name in names:
        path = join(directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(archive.read(name))
    return directory


def link_inputs(inputs: str, copies: str) -> None:
    """Symlinks the inputs into the directory with the modules' copies.

    An input replaces a data file of the same name, but never a source file.
    """
    for name in os.listdir(inputs):
        original = join(inputs, name)
        link = join(copies, name)

        # Windows may refuse links, and a package may have the name of a file.
        with contextlib.suppress(OSError):
            if os.path.isdir(link):
                link_inputs(original, link)
                continue

            if os.path.exists(link) and not name.endswith(".py"):
                os.remove(link)
            os.symlink(original, link)


def packages_with_own_files(names: list[str], inputs: str) -> set[str]:
    """Returns the packages with data or compiled files that aren't inputs."""
    return {
        name.partition("/")[0]
        for name in names
        if not name.endswith(".py") and not os.path.exists(join(inputs, name))
    }


def has_temporary_files(work: str) -> bool:
    """Reports whether TMPDIR is inside the work directory.

    A task may set it so, and a call's recursive glob would then find the
    files in it.
    """
    temporary = os.path.realpath(os.environ.get("TMPDIR", work))
    return (temporary + os.sep).startswith(os.path.realpath(work) + os.sep)


def enter_work_directory(
    archive: zipfile.ZipFile, layout: dict[str, Any], finder: Finder
) -> None:
    """Makes modules appear to be in the work directory, beside the inputs.

    Their files aren't actually written there.
    """
    # A child that multiprocessing spawns inherits sys.path, but no finder.
    sys.path.insert(0, os.path.abspath(MODULES))
    finder.copies = sys.path[0]

    names = layout["files"]
    if not names or has_temporary_files(finder.root):
        return

    finder.copies = unpack(archive, names)
    link_inputs(finder.root, finder.copies)
    sys.path.insert(1, finder.copies)  # for compiled modules

    # A package finds its data files through __file__, so that must point to
    # the copy, where they are.
    apart = packages_with_own_files(names, finder.root)
    for name in archive.namelist():
        if name.partition("/")[0] in apart:
            finder.places[name] = join(finder.copies, name)


def make_directories(top: str, names: list[str]) -> None:
    for name in names:
        with contextlib.suppress(OSError):  # an input may have the name
            os.makedirs(join(top, name), exist_ok=True)


def enter_project(
    archive: zipfile.ZipFile, layout: dict[str, Any], finder: Finder, top: str
) -> None:
    """Moves scagent's own files out of the project, and sets up sys.path."""
    finder.root = unpack(archive, layout["files"])
    finder.places = {f: join(top, p) for f, p in layout["places"].items()}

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
        for name in archive.namelist():
            if name.startswith(BYTECODE):
                finder.compiled[name] = archive.read(name)

        if "path" in layout:
            enter_project(archive, layout, finder, work)
        else:
            enter_work_directory(archive, layout, finder)
            make_directories(finder.root, layout["directories"])

    sys.meta_path.insert(0, finder)
    importlib.invalidate_caches()

    from scagent._worker import Worker

    return Worker(settings).call


# The initializer runs here, during the import. If it ran in the first call,
# the agent would remove the files that it creates when that call ends.
call = start()
