"""Warns about calls that use a local path outside the project."""

from __future__ import annotations

import functools
import itertools
import os
import sys
import types
from collections.abc import Iterable
from pathlib import PurePath
from typing import Any

from ._notices import Notices
from ._project import Project
from ._versions import DICTS, closure_of, globals_of

# Every host has its own copy of these directories, so they cause no warning.
SYSTEM = "/bin/", "/dev/", "/etc/", "/lib/", "/proc/", "/sys/", "/usr/"

# Limits on the search, because checking a possible path costs system calls.
MAX_EXAMINED = 1000
MAX_CHILDREN = 16
MAX_DEPTH = 3


class OutsidePaths:
    """Searches an executor's functions and arguments for outside paths.

    Args:
        mounts: the values of -mount. Calls can reach these paths.
    """

    def __init__(
        self, project: Project, mounts: list[str], notices: Notices
    ) -> None:
        self._project = project
        self._notices = notices
        self._left = MAX_EXAMINED
        self._examined: set[types.CodeType] = set()

        shown = [part for mount in mounts for part in mount.split(":")]
        others = [os.path.join(p, "") for p in (sys.prefix, *shown) if p]
        self._reachable = (*SYSTEM, *others)

    def check(self, values: Iterable[Any], depth: int = 0) -> None:
        for value in itertools.islice(values, MAX_CHILDREN):
            if self._left <= 0:
                return

            if isinstance(value, (str, PurePath)):
                self._check_text(str(value))
            elif depth >= MAX_DEPTH:
                continue
            elif isinstance(value, types.FunctionType):
                self._check_function(value, depth + 1)
            elif type(value) is functools.partial:
                self.check((value.func, value.args, value.keywords), depth + 1)
            elif type(value) in DICTS:
                self.check(value.values(), depth + 1)
            elif type(value) is list or type(value) is tuple:
                self.check(value, depth + 1)

    def _check_function(self, f: types.FunctionType, depth: int) -> None:
        """Examines the globals and defaults of the user's function, once."""
        code = f.__code__
        if code in self._examined or "-packages" in code.co_filename:
            return
        self._examined.add(code)

        named = [v for n, v in globals_of(f).items() if n != "__file__"]
        for value in (*named, *closure_of(f), *(f.__defaults__ or ())):
            self.check([value], depth)

    def _check_text(self, text: str) -> None:
        if not os.path.isabs(text) or len(text) > 4096 or "\0" in text:
            return

        self._left -= 1
        if os.path.join(text, "").startswith(self._reachable):
            return
        if not _is_of_host(text) or self._project.name_of(text):
            return

        self._left = 0
        self._notices.once(
            "outside",
            f"{text} is outside the project, so it isn't uploaded or "
            "downloaded"
            "; hint: use a path inside the project, unless the workers share "
            "this disk",
        )


def _is_of_host(path: str) -> bool:
    """Reports whether path looks like a real location on this host.

    Its parent directory must exist. A top-level path must be a directory
    itself, since a string such as /index.html is more likely part of a URL.
    """
    parent = os.path.dirname(path.rstrip(os.sep))
    is_at_top = parent == os.path.dirname(parent)
    return bool(parent) and os.path.isdir(path if is_at_top else parent)
