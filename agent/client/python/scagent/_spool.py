"""Keeps the files that the bridge uploads, in a temporary directory."""

from __future__ import annotations

import collections
import contextlib
import hashlib
import itertools
import os
import shutil
import tempfile
import threading
import weakref
from typing import Any, Union

from ._state import FILE_PREFIX

# This many files outlive their calls, since the next calls may need them.
RECENT_FILES = 32

Chunk = Union[bytes, bytearray, memoryview]


class File(str):
    """The name of an input. The agent keeps it while this object lives."""

    path: str

    def __reduce__(self) -> tuple[Any, ...]:
        return str, (str(self),)


class Spool:
    """Any thread may store files."""

    def __init__(self) -> None:
        self._dir = tempfile.mkdtemp(prefix="scagent-")
        self._numbers = itertools.count()
        self._unused: collections.deque[str] = collections.deque()

        # The lock guards the fields below.
        self._lock = threading.Lock()
        self._files: weakref.WeakValueDictionary[str, File]
        self._files = weakref.WeakValueDictionary()
        self._recent: collections.deque[File]
        self._recent = collections.deque(maxlen=RECENT_FILES)

    def store(self, chunks: list[Chunk]) -> File:
        digest = hashlib.sha256()
        for chunk in chunks:
            digest.update(chunk)
        name = FILE_PREFIX + digest.hexdigest()[:32]

        with self._lock:
            file = self._files.get(name) or self._write(name, chunks)
            self._recent.append(file)
        return file

    def _write(self, name: str, chunks: list[Chunk]) -> File:
        file = File(name)
        file.path = os.path.join(self._dir, str(next(self._numbers)))
        weakref.finalize(file, self._unused.append, file.path).atexit = False

        with open(file.path, "wb") as output:
            output.writelines(chunks)
        self._files[name] = file
        return file

    def remove(self, path: str) -> None:
        """Removes a file. After its upload, the bridge still accepts it."""
        with contextlib.suppress(OSError):
            os.remove(path)

    def remove_unused(self) -> list[str]:
        """Returns the paths that no call will name again."""
        paths = [self._unused.popleft() for _ in range(len(self._unused))]
        for path in paths:
            self.remove(path)
        return paths

    def close(self) -> None:
        shutil.rmtree(self._dir, ignore_errors=True)
