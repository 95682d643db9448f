"""Collects the sources of the user's modules, for _scagent_entry to load."""

from __future__ import annotations

import contextlib
import functools
import importlib.util
import io
import json
import os
import re
import sys
import threading
import types
import zipfile
from collections.abc import Iterator
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec
from pathlib import Path

from ._bytecode import imports_of, imports_of_module, read_cached
from ._companions import Companions
from ._edits import Edits
from ._lazy import pending_names
from ._project import Project

# These installed packages are sent too, so that workers need only Python.
RUNTIME = ("scagent", "cloudpickle")

# The archive entry that tells _scagent_entry where the files belong.
LAYOUT = "layout.json"

# The archive's directory for compiled code. Only the same Python looks there.
BYTECODE = f"bytecode-{importlib.util.MAGIC_NUMBER.hex()}"

COMPILED = tuple(EXTENSION_SUFFIXES)

# This matches "NAME", and $NAME or ${NAME} in a shell command.
QUOTED_NAME = re.compile(rb"""(?<=["'])\w+(?=["'])|(?:(?<=\$)|(?<=\$\{))\w+""")
OWN_PATH = re.compile(rb"__file__|__path__")
STEP_UP = re.compile(rb"""["'/\\]\.\.["'/\\]|\bpardir\b""")

# The __init__.py that is sent for a namespace package, which may have further
# parts among the worker's packages.
NAMESPACE_SOURCE = (
    b"__path__ = __import__('pkgutil').extend_path(__path__, __name__)\n"
)


class Modules:
    """The module sources that are sent to workers. Thread-safe.

    A source is read when it is first needed. It is read again when the caller
    imports or reloads the module, or picks up edits in another way.

    Attributes:
        names: the words in the sources' string literals that could be names of
            environment variables.
    """

    def __init__(self, project: Project | None = None) -> None:
        self.names: set[str] = set()
        self.companions: Companions | None = None
        self.project = project

        self._lock = threading.Lock()
        self._sources: dict[str, bytes] = {}  # by slash-separated path
        self._places: dict[str, str] = {}  # their paths within the project
        self._compiled: dict[str, bytes] = {}  # by their path in the archive
        self._changed = False
        self._visited: set[str] = set()
        self._edits = Edits()

        # The state of sys.modules at the last scan.
        self._count = 0
        self._path: list[str] = []
        self._foreign: set[str] = {"__main__", "__mp_main__"}
        self._specs: dict[str, ModuleSpec] = {}

        for name in RUNTIME:
            directory = Path(importlib.import_module(name).__path__[0])
            for file in directory.glob("*.py"):
                path = f"{name}/{file.name}"
                self._put(path, file.read_bytes())
                self._put_compiled(path, file)

    def take_update(self) -> bytes | None:
        """Returns a zip of all sources, if any changed since the last call."""
        with self._lock:
            if self._is_outdated():
                self._scan()
            for name, file in self._edits.find():
                self._add_file(name, file)
            for name in pending_names() - self._visited:
                self._add_by_name(name)

            if self.project and self._path != sys.path:
                self._path = sys.path.copy()
                self._changed = True

            if not self._changed:
                return None

            self._changed = False
            files = {**self._sources, **self._compiled}
            return _zip({**files, LAYOUT: self._layout()})

    def _layout(self) -> bytes:
        files = [
            path
            for path, source in sorted(self._sources.items())
            if path.partition("/")[0] not in RUNTIME
            if path not in self._places and source is not NAMESPACE_SOURCE
        ]
        layout: dict[str, object] = {"files": files, "places": self._places}

        if self.project:
            own = [p for p in map(str, sys.path) if not _is_of_python(p)]
            layout["path"] = [*filter(None, map(self.project.name_of, own))]
        else:
            layout["directories"] = self._needed_directories(files)
        return json.dumps(layout, sort_keys=True).encode()

    def _needed_directories(self, files: list[str]) -> list[str]:
        """Returns the package directories to create in the work directory.

        A path such as dirname(__file__)/../data only resolves if the package's
        directory exists. Other packages get no directory, because a call that
        lists its inputs would see it.
        """
        sources = {f: self._sources[f] for f in files if f.endswith(".py")}
        packages = {
            path.partition("/")[0]
            for path, source in sources.items()
            if "/" in path and OWN_PATH.search(source)
        }
        if not packages or not any(map(STEP_UP.search, sources.values())):
            return []

        paths = (p for p in sources if p.partition("/")[0] in packages)
        return sorted({path.rpartition("/")[0] for path in paths})

    def add_imports(self, code: types.CodeType, package: str) -> None:
        """Adds the modules that a function imports when it runs."""
        with self._lock:
            self.names |= _names_in(code)
            for name in imports_of(code, package):
                self._add_by_name(name)

    def is_own(self, name: str) -> bool:
        """Reports whether an imported module is sent as source."""
        spec = _spec_of(sys.modules.get(name))
        file = spec and spec.origin or ""
        return file.endswith(".py") and self._is_own(name, file)

    def _is_outdated(self) -> bool:
        # A reload gives a module a new spec.
        for name, spec in self._specs.items():
            if getattr(sys.modules.get(name), "__spec__", None) is not spec:
                return True
        return len(sys.modules) != self._count

    def _scan(self) -> None:
        modules = sys.modules.copy()
        specs = {}
        for name in modules.keys() - self._foreign:
            spec = _spec_of(modules[name])
            if not spec or not self._is_own(name, spec.origin or ""):
                self._foreign.add(name)
                continue

            specs[name] = spec
            if self._specs.get(name) is not spec:
                self._add_file(name, Path(str(spec.origin)))

        self._specs = specs
        self._count = len(modules)

    def _is_own(self, name: str, file: str) -> bool:
        top = name.partition(".")[0]
        if not file.endswith((".py", *COMPILED)):
            return False
        if top in RUNTIME or _is_of_python(file):
            return False

        root = _root_of(name, file)
        if file.endswith(".py") and not _needs_installation(root, top):
            return True

        # Compiled code is sent only with environment="mine", which ensures
        # that workers have the caller's platform.
        if not self.companions or _has_record(root, top):
            return False
        return not self.companions.is_installed(file)

    def _add_by_name(self, name: str) -> None:
        if name in self._visited or name in sys.modules:
            return

        self._visited.add(name)
        for file in _candidates(name):
            if self._is_own(name, str(file)) and file.is_file():
                self._add_file(name, file)
                return

    def _add_file(self, name: str, file: Path) -> None:
        self._visited.add(name)
        self._edits.watch(name, file)
        try:
            source = file.read_bytes()
        except OSError:
            return  # a call that needs the module fails with ImportError

        stem, dot, extension = file.name.partition(".")
        is_package = stem == "__init__"
        is_source = file.suffix == ".py"

        path = name.replace(".", "/") + ("/__init__" if is_package else "")
        path += ".py" if is_source else dot + extension
        self._put(path, source)
        self._note_place(path, file)
        self._add_parents(name, file.parent if is_package else file)
        if not is_source:
            return

        self.names.update(map(bytes.decode, QUOTED_NAME.findall(source)))
        if is_package and path not in self._places:
            self._add_data(name, file.parent)

        if is_package:
            for child in file.parent.glob("*.py"):
                if child != file:
                    self._add_by_name(f"{name}.{child.stem}")
            for child in file.parent.glob("*/__init__.py"):
                self._add_by_name(f"{name}.{child.parent.name}")

        package = name if is_package else name.rpartition(".")[0]
        cached = self._put_compiled(path, file)
        for imported in imports_of_module(source, cached, package):
            self._add_by_name(imported)

    def _note_place(self, path: str, file: Path) -> None:
        if self.project and (place := self.project.name_of(file)):
            self._places[path] = place

    def _add_parents(self, name: str, location: Path) -> None:
        while name := name.rpartition(".")[0]:
            self._add_by_name(name)
            location = location.parent

            path = name.replace(".", "/") + "/__init__.py"
            if path not in self._sources:
                self._sources[path] = NAMESPACE_SOURCE
                self._note_place(path, location / "__init__.py")

    def _add_data(self, name: str, package: Path) -> None:
        if not self.companions:
            return

        is_compiled = _needs_installation(str(package.parent), name)
        for file in self.companions.data_of(package, is_compiled):
            path = Path(*name.split("."), file.relative_to(package))
            # If the file is unreadable, only a call that needs it fails.
            with contextlib.suppress(OSError):
                self._put(path.as_posix(), file.read_bytes())

    def _put_compiled(self, path: str, file: Path) -> bytes:
        """Adds a source's cached code, so that workers needn't compile it."""
        name = f"{BYTECODE}/{path}c"
        self._compiled.pop(name, None)
        if cached := read_cached(file, self._sources[path]):
            self._compiled[name] = cached
        return cached

    def _put(self, path: str, source: bytes) -> None:
        if self._sources.get(path) != source:
            self._sources[path] = source
            self._changed = True


def _zip(sources: dict[str, bytes]) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for path in sorted(sources):
            # ZipInfo has a fixed date, so equal sources give equal bytes.
            archive.writestr(zipfile.ZipInfo(path), sources[path])
    return file.getvalue()


def _spec_of(module: object) -> ModuleSpec | None:
    try:
        # Don't use getattr(), which would load a lazy module.
        spec = object.__getattribute__(module, "__spec__")
    except AttributeError:
        return None
    return spec if isinstance(spec, ModuleSpec) else None


def _candidates(name: str) -> Iterator[Path]:
    """Yields the files that may define a module, without importing it."""
    top, *rest = name.split(".")
    try:
        spec = importlib.util.find_spec(top)
    except (ImportError, ValueError):
        return
    if not spec:
        return

    if not rest:
        yield Path(spec.origin or "")
        return

    for directory in spec.submodule_search_locations or ():
        yield Path(directory, *rest, "__init__.py")
        yield Path(directory, *rest[:-1], rest[-1] + ".py")


def _is_of_python(path: str) -> bool:
    """Reports whether path is in the standard library or site-packages."""
    if "site-packages" in path or "dist-packages" in path:
        return True
    return (path + os.sep).startswith(os.path.dirname(os.__file__) + os.sep)


def _root_of(name: str, file: str) -> str:
    """Returns the directory of sys.path in which a module was found."""
    root = os.path.dirname(file.removesuffix(os.sep + "__init__.py"))
    for _ in range(name.count(".")):
        root = os.path.dirname(root)
    return root


@functools.cache
def _has_record(root: str, top: str) -> bool:
    prefixes = top + "/", top + ".py,"
    for record in Path(root).glob("*.dist-info/RECORD"):
        lines = record.read_text(errors="replace").splitlines()
        if any(line.startswith(prefixes) for line in lines):
            return True
    return False


@functools.cache
def _needs_installation(root: str, top: str) -> bool:
    """Reports whether a package can't be sent as source alone.

    That is so after `pip install --target`, or if it contains compiled code.
    """
    if _has_record(root, top):
        return True

    for _, directories, files in os.walk(os.path.join(root, top)):
        if "__init__.py" not in files:
            directories.clear()
        if any(file.endswith(COMPILED) for file in files):
            return True
    return False


@functools.lru_cache(maxsize=4096)
def _names_in(code: types.CodeType) -> set[str]:
    names = set()
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            names |= _names_in(constant)
        elif isinstance(constant, (str, tuple)):
            words = QUOTED_NAME.findall(ascii(constant).encode())
            names.update(map(bytes.decode, words))
    return names
