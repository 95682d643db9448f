"""Shows a worker the writes through the memory maps that outlast a call.

The worker learns of changes in a project from inotify, which misses these.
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
        with contextlib.suppress(OSError):  # other systems compare all files
            self._update()

        for path in self._files:
            with contextlib.suppress(OSError), open(path, "r+b") as file:
                os.fsync(file)  # the next write then changes the file's time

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
