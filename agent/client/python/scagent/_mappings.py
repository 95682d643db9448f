"""Makes the agent notice writes through memory maps that outlive a call.

The agent learns of changes in a project from inotify, which misses these.
"""

from __future__ import annotations

import contextlib
import os


class Mappings:
    """The files below a directory that this process has mapped for writing."""

    def __init__(self, directory: str) -> None:
        self._prefix = os.fsencode(os.path.realpath(directory)) + b"/"
        self._pages = b""
        self._files: set[bytes] = set()

    def announce(self) -> None:
        # Without /proc this isn't needed, as the agent compares all files.
        with contextlib.suppress(OSError):
            self._update()

        for path in self._files:
            with contextlib.suppress(OSError), open(path, "r+b") as file:
                os.fsync(file)  # so that the next write updates the mtime

    def _update(self) -> None:
        with open("/proc/self/statm", "rb", buffering=0) as file:
            pages = file.read().partition(b" ")[0]
        if pages == self._pages and not self._files:
            return

        with open("/proc/self/maps", "rb") as maps:
            shared = [line for line in maps if b" rw-s " in line]

        paths = (line.split(maxsplit=5)[-1].rstrip(b"\n") for line in shared)
        self._files = {p for p in paths if p.startswith(self._prefix)}
        self._pages = pages
