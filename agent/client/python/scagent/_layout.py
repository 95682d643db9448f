"""Finds the directories of the caller's environment, and where each goes.

A "place" is a destination path, relative to the .venv on a worker:

    .                      the venv, or a relocatable Python without a venv
    .scagent/python        the relocatable Python that a venv is based on
    .scagent/N/NAME        further site-packages and dist-packages
    .scagent/editable      editable packages with compiled code
"""

from __future__ import annotations

import ast
import contextlib
import json
import os
import re
import site
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from ._modules import _needs_installation

BASE = ".scagent/python"
EDITABLE = ".scagent/editable"
SITE_NAMES = "site-packages", "dist-packages"

# Only these parts of a venv are uploaded, because it may share its directory
# with a project.
VENV_PARTS = "bin", "etc", "include", "lib", "lib64", "libexec", "share"

# Installer configuration files are not uploaded, as they often contain
# passwords.
PRIVATE_IN_PREFIX = [
    directory + name
    for directory in ("", "etc/", "etc/conda/")
    for name in (".condarc", "condarc", "condarc.d", ".mambarc", "pip.conf")
]

USELESS_IN_PREFIX = (
    *PRIVATE_IN_PREFIX,
    "conda-bld",
    "conda-meta",
    "condabin",
    "envs",
    "pkgs",
    "share/doc",
    "share/info",
    "share/man",
)


class Layout:
    """Describes which parts of this process's environment go where.

    Attributes:
        roots: maps the real path of each uploaded directory to its place.
        omitted: the real paths inside those directories that aren't uploaded.
        python: the interpreter's place, or None if it isn't relocatable.
        sites: the places of the installed packages, in the order of sys.path.
        editable: the real paths of the packages with an editable install.
    """

    def __init__(self) -> None:
        self.roots: dict[str, str] = {}
        self.omitted: set[str] = set()
        self.python: str | None = None
        self.sites: list[str] = []
        self.editable: set[Path] = set()

        sites = _site_directories()
        if sys.prefix != sys.base_prefix:
            self._add_venv(os.path.realpath(sys.prefix))
        if _is_movable():
            self._add_python(os.path.realpath(sys.base_prefix), sites)

        for directory in sites:
            self._add_site(directory)
        for directory in sites:
            self._add_compiled_editables(directory)

    def place_of(self, path: str) -> str | None:
        """Returns a real path's place, or None if it isn't uploaded."""
        for parent in map(str, (path, *Path(path).parents)):
            if parent in self.roots:
                rest = os.path.relpath(path, parent)
                return os.path.normpath(os.path.join(self.roots[parent], rest))
            if parent in self.omitted:
                break
        return None

    def prefixes(self) -> dict[str, str]:
        """Returns roots, plus the unresolved paths that files may contain."""
        prefixes = dict(self.roots)
        for prefix in sys.prefix, sys.base_prefix:
            if place := self.roots.get(os.path.realpath(prefix)):
                prefixes[prefix] = place
        return prefixes

    def conda(self) -> str | None:
        """Returns the place of conda's prefix, if there is one."""
        return self.prefixes()[sys.base_prefix] if _is_conda() else None

    def conda_variables(self) -> dict[str, str]:
        """Returns variables set by packages and `conda env config vars`."""
        prefix = Path(sys.base_prefix)
        variables = {}
        for file in sorted(prefix.glob("etc/conda/env_vars.d/*")):
            variables.update(_object_in(file))

        state = _object_in(prefix / "conda-meta" / "state")
        variables.update(state.get("env_vars", {}))
        return {n: str(v) for n, v in variables.items() if v != "***unset***"}

    def _add_venv(self, prefix: str) -> None:
        self.roots[prefix] = "."
        self.omitted.update(os.path.join(prefix, n) for n in PRIVATE_IN_PREFIX)
        for name in os.listdir(prefix):
            if name not in VENV_PARTS:
                self.omitted.add(os.path.join(prefix, name))

        # Skip these names, as the worker links them to its own interpreter.
        for file in Path(prefix, "bin").iterdir():
            if re.fullmatch(r"(python|pypy|\U0001d70bthon)[\d.t]*", file.name):
                self.omitted.add(str(file))

    def _add_python(self, prefix: str, sites: list[str]) -> None:
        place = BASE if self.roots else "."
        self.roots[prefix] = place
        self.python = f"{place}/bin/python{python_version()}"

        self.omitted.update(os.path.join(prefix, n) for n in USELESS_IN_PREFIX)
        self.omitted.update(set(site.getsitepackages([prefix])) - set(sites))

    def _add_site(self, directory: str) -> None:
        place = self.place_of(directory)
        if not place:
            place = f".scagent/{len(self.sites)}/site-packages"
            self.roots[directory] = place

        self.sites.append(place)
        self.omitted.add(os.path.join(directory, "scagent", "bin"))

    def _add_compiled_editables(self, directory: str) -> None:
        """Adds the editable packages that can't be sent as source alone."""
        for path in _editable_packages(directory):
            package = path.resolve()
            if self.place_of(str(package)):
                continue

            self.editable.add(package)
            if _needs_installation(str(package.parent), package.name):
                self.roots[str(package)] = f"{EDITABLE}/{package.name}"
                self.sites.append(EDITABLE)


def python_version() -> str:
    """Returns a version such as 3.12, or 3.13t for a build without the GIL."""
    suffix = "t" if sysconfig.get_config_var("Py_GIL_DISABLED") else ""
    return "%d.%d" % sys.version_info[:2] + suffix


def _is_conda() -> bool:
    return Path(sys.base_prefix, "conda-meta").is_dir()


def _is_movable() -> bool:
    """Reports whether this Python is relocatable: it needs only a libc."""
    if _is_conda() or sysconfig.get_config_var("PYTHON_BUILD_STANDALONE"):
        return True

    marker = Path(sysconfig.get_path("stdlib"), "EXTERNALLY-MANAGED")
    return marker.is_file() and b"managed by uv" in marker.read_bytes()


def _site_directories() -> list[str]:
    named = [path for path in sys.path if Path(path).name in SITE_NAMES]
    existing = filter(os.path.isdir, named)
    return list(dict.fromkeys(os.path.realpath(path) for path in existing))


def _editable_packages(directory: str) -> Iterator[Path]:
    for file in sorted(Path(directory).glob("*.pth")):
        for line in _lines(file):
            if os.path.isabs(line):
                packages = sorted(Path(line).glob("*/__init__.py"))
                yield from (init.parent for init in packages)

    # setuptools lists the packages of some projects in an import hook.
    for file in sorted(Path(directory).glob("__editable__*_finder.py")):
        for line in _lines(file):
            if match := re.fullmatch(r"MAPPING\b.*?= (\{.*\})", line):
                yield from map(Path, ast.literal_eval(match[1]).values())


def _object_in(file: Path) -> dict[str, Any]:
    with contextlib.suppress(OSError, TypeError, ValueError):
        return dict(json.loads(file.read_bytes()))
    return {}


def _lines(file: Path) -> list[str]:
    with contextlib.suppress(OSError):  # Python ignores such a file too
        return os.fsdecode(file.read_bytes()).splitlines()
    return []
