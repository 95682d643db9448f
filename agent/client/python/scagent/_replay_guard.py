"""Keeps a replayed statement from printing, loading data or changing files."""

from __future__ import annotations

import contextlib
import functools
import logging
import os
import re
import sys
import threading
from collections.abc import Iterator
from typing import Any

# The audit events that are refused, and what each says about the statement.
EVENTS = {
    "open": "opens a file",
    "sqlite3.connect": "opens a database",
    "socket.connect": "uses the network",
    "socket.getaddrinfo": "uses the network",
    "socket.bind": "uses the network",
    "builtins.input": "reads input",
    **dict.fromkeys(
        ["subprocess.Popen", "os.system", "os.posix_spawn", "os.fork"],
        "starts a program",
    ),
    **dict.fromkeys(
        "os.mkdir os.rmdir os.remove os.rename os.link os.symlink os.truncate "
        "os.chmod os.chown os.utime".split(),
        "changes files",
    ),
}

# Code, and the files of libraries and of the system, aren't the user's data.
NO_DATA = re.compile(r"\.pyc?$|(site|dist)-packages|^/(etc|proc|sys|usr)/")


class _Refused(BaseException):
    """Stops a statement, even inside `except Exception`."""


class _Guard(threading.local):
    refused: list[str] | None = None  # None outside without_io


_guard = _Guard()


@contextlib.contextmanager
def without_io() -> Iterator[None]:
    """Stops the block before any I/O, and then raises RuntimeError."""
    _install_hook()
    outer = _guard.refused
    refused: list[str] = []
    _guard.refused = refused

    try:
        with contextlib.suppress(_Refused):
            yield
    finally:
        _guard.refused = outer

    if refused:
        raise RuntimeError(f"it also {refused[0]}")


@functools.cache  # a hook can't be removed
def _install_hook() -> None:
    sys.addaudithook(_audit)


def _audit(event: str, args: tuple[Any, ...]) -> None:
    if event not in EVENTS or _guard.refused is None:
        return
    if _is_harmless(event, args) or _is_importing():
        return

    _guard.refused.append(EVENTS[event])
    raise _Refused


def _is_harmless(event: str, args: tuple[Any, ...]) -> bool:
    if event == "os.mkdir":
        return os.path.isdir(args[0])
    if event != "open":
        return False

    path, _, flags = args
    if isinstance(path, int) or path == os.devnull:
        return True

    is_read = not flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT)
    return is_read and bool(NO_DATA.search(os.fsdecode(path)))


def _is_importing() -> bool:
    """Reports whether the statement has started an import that still runs."""
    frame: Any = sys._getframe()
    while frame and frame.f_globals.get("__name__") != "scagent._replay":
        if frame.f_code.co_filename.startswith("<frozen importlib"):
            return True
        frame = frame.f_back
    return False


class _Stream:
    """Drops output at first. A library may keep it, and use it later."""

    def __init__(self, stream: Any) -> None:
        self.is_muted = True
        self._stream = stream

    def write(self, text: str) -> int:
        return len(text) if self.is_muted else int(self._stream.write(text))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


@contextlib.contextmanager
def muted() -> Iterator[None]:
    """Drops the block's output and log records, which the user has seen."""
    stdout: Any = _Stream(sys.stdout)
    stderr: Any = _Stream(sys.stderr)
    level = logging.root.manager.disable
    logging.disable()

    try:
        with contextlib.redirect_stdout(stdout):
            with contextlib.redirect_stderr(stderr):
                yield
    finally:
        logging.disable(level)
        stdout.is_muted = False
        stderr.is_muted = False
