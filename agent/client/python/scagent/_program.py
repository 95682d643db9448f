"""Tells a script from a notebook or a test runner."""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Iterator
from types import FrameType
from typing import Any

from ._interrupts import is_interactive

# Any other runner is treated as a script, as it is by multiprocessing.
TEST_FRAMEWORKS = frozenset({"unittest", "doctest", "_pytest"})


def command_line() -> list[str] | None:
    """Returns the sys.argv for calls, or None if no script is running."""
    return [*map(str, sys.argv)] if _is_script() else None


def script_file() -> str | None:
    """Returns the source file of __main__, if that is the running script."""
    variables = running_script()
    if variables is not vars(sys.modules["__main__"]):
        return None
    return str(variables["__file__"])


def running_script() -> dict[str, Any] | None:
    """Returns the globals of the running script, if its source exists."""
    # A profiler may run the script in a namespace that isn't any module's.
    running = (n for n in _namespaces() if n.get("__name__") == "__main__")
    variables = next(running, vars(sys.modules["__main__"]))

    file = variables.get("__file__") or ""
    has_source = os.path.isfile(file) and not file.endswith(".pyc")
    return variables if has_source and _is_script() else None


def _is_script() -> bool:
    if is_interactive() and not _is_run_from_prompt():
        return False

    names = (str(namespace.get("__name__")) for namespace in _namespaces())
    return TEST_FRAMEWORKS.isdisjoint(n.partition(".")[0] for n in names)


def _is_run_from_prompt() -> bool:
    """Reports whether a script was started by IPython's %run.

    %run gives the script its own __main__ and command line.
    """
    file = getattr(sys.modules["__main__"], "__file__", None)
    if not file or not sys.argv or not hasattr(sys, "ps1"):
        return False
    return bool(os.path.basename(file) == os.path.basename(sys.argv[0]))


def _namespaces() -> Iterator[dict[str, Any]]:
    return (frame.f_globals for frame in running_frames())


def running_frames() -> Iterator[FrameType]:
    """Yields the main thread's frames, innermost first."""
    frame = sys._current_frames().get(threading.main_thread().ident or 0)
    while frame:
        yield frame
        frame = frame.f_back
