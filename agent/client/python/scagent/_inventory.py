"""Tells the caller which installed packages a worker process has imported."""

from __future__ import annotations

import contextlib
import functools
import glob
import os
import sys
from typing import Any

METADATA_FILES = {".dist-info": "METADATA", ".egg-info": "PKG-INFO"}


class Inventory:
    def __init__(self, expects_own_python: bool) -> None:
        self._count = len(sys.modules)
        self._known = set(sys.modules)
        self._unused = _unused_python() if expects_own_python else None

    def take_report(self) -> dict[str, Any] | None:
        """Returns what is new since the last report, or None if nothing is."""
        if len(sys.modules) == self._count and not self._unused:
            return None

        modules = sys.modules.copy()
        versions = {}
        for name in modules.keys() - self._known:
            if "." not in name:
                versions.update(_versions_of(name, modules[name]))

        self._count = len(modules)
        self._known.update(modules)

        report = {"versions": versions, "unused": self._unused}
        self._unused = None
        return report if any(report.values()) else None


def _unused_python() -> str | None:
    """Returns the path of a Python that the setup installed, if it is unused.

    Returns None if this process's Python is inside the work directory.
    """
    if os.path.realpath(sys.prefix).startswith(os.getcwd() + os.sep):
        return None

    tops = "*", ".*", ".pixi/envs/*"
    programs = "bin/python", "Scripts/python.exe", "python.exe"
    found = (f for t in tops for p in programs for f in glob.glob(f"{t}/{p}"))
    return next(found, None)


def _versions_of(name: str, module: object) -> dict[str, str]:
    """Maps the distributions that provide a top-level module to versions."""
    try:
        # Don't use getattr(), which would load a lazy module.
        spec = object.__getattribute__(module, "__spec__")
        location = next(iter(spec.submodule_search_locations or [spec.origin]))
        installed = _distributions_in(os.path.dirname(location))
    except (AttributeError, OSError, TypeError):
        return {}

    prefix = name.lower() + "-"
    named = [d for d in installed if os.path.basename(d).startswith(prefix)]
    owners = named or [d for d in installed if name in _modules_of(d)]

    headers = [h for h in map(_headers_of, owners) if len(h) == 2]
    return {h["Name"]: h["Version"] for h in headers}


@functools.cache
def _distributions_in(directory: str) -> list[str]:
    suffixes = tuple(METADATA_FILES)
    names = [name for name in os.listdir(directory) if name.endswith(suffixes)]
    return [os.path.join(directory, name) for name in names]


@functools.cache
def _modules_of(info: str) -> set[str]:
    paths = _lines(info, "top_level.txt") or _lines(info, "RECORD")
    return {path.partition("/")[0].partition(".")[0] for path in paths}


def _headers_of(info: str) -> dict[str, str]:
    headers: dict[str, str] = {}
    for line in _lines(info, METADATA_FILES[os.path.splitext(info)[1]]):
        key, _, value = line.partition(": ")
        if key in ("Name", "Version"):
            headers.setdefault(key, value)
    return headers


def _lines(info: str, name: str) -> list[str]:
    path = os.path.join(info, name)
    with contextlib.suppress(OSError), open(path, errors="replace") as file:
        return file.read().splitlines()
    return []
