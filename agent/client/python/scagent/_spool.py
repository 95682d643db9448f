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
from typing import Any

from ._files import Chunk
from ._state import FILE_PREFIX

# The most recently used files are kept after their calls end, since the next
# calls may need them. These constants limit their number and total size.
RECENT_FILES = 32
RECENT_BYTES = 256 << 20  # but at least MIN_RECENT_FILES are kept
MIN_RECENT_FILES = 4

# A file of at least this size stays on disk after its upload, because
# comparing a new value with it is faster than hashing the value.
MIN_COMPARED_BYTES = 1 << 20
BLOCK_BYTES = 256 << 10


class File(str):
    """An input file's name. The agent keeps the file while this is alive."""

    path: str
    size_bytes: int

    def __reduce__(self) -> tuple[Any, ...]:
        return str, (str(self),)


class Spool:
    """The temporary directory for one bridge's files. Thread-safe."""

    def __init__(self) -> None:
        self.dir = tempfile.mkdtemp(prefix="scagent-")
        self._pid = os.getpid()
        self._numbers = itertools.count()
        self._unused: collections.deque[str] = collections.deque()

        # The lock guards the fields below.
        self._lock = threading.Lock()
        self._files: weakref.WeakValueDictionary[str, File]
        self._files = weakref.WeakValueDictionary()
        self._by_sample: weakref.WeakValueDictionary[bytes, File]
        self._by_sample = weakref.WeakValueDictionary()
        self._recent: collections.deque[File]
        self._recent = collections.deque(maxlen=RECENT_FILES)

    def store(self, chunks: list[Chunk]) -> File:
        sample = _sample(chunks)
        with self._lock:
            file = self._by_sample.get(sample)

        if sample and not file:  # certainly new, so leave hashing to the agent
            file = self._store_as(os.urandom(16).hex(), chunks)
        elif not file or not _has_contents(file, chunks):
            file = self._store_as(_digest(chunks), chunks)

        with self._lock:
            if sample:
                self._by_sample[sample] = file
            self._note_use(file)
        return file

    def _note_use(self, file: File) -> None:
        recent = self._recent
        if file in recent:
            recent.remove(file)
        recent.append(file)

        total = sum(file.size_bytes for file in recent)
        while total > RECENT_BYTES and len(recent) > MIN_RECENT_FILES:
            total -= recent.popleft().size_bytes

    def _store_as(self, key: str, chunks: list[Chunk]) -> File:
        name = FILE_PREFIX + key
        with self._lock:
            with contextlib.suppress(OSError):
                return self._files.get(name) or self._write(name, chunks)

            self._recent.clear()  # the disk may be full
            return self._write(name, chunks)

    def _write(self, name: str, chunks: list[Chunk]) -> File:
        path = os.path.join(self.dir, str(next(self._numbers)))
        file = self._new_file(name, path, sum(map(len, chunks)))
        with open(path, "wb") as output:
            output.writelines(chunks)

        self._files[name] = file
        return file

    def adopt(self, path: str) -> File:
        """Takes ownership of a result file, so that other calls can use it."""
        name = FILE_PREFIX + os.path.basename(path)
        return self._new_file(name, path, os.path.getsize(path))

    def _new_file(self, name: str, path: str, size_bytes: int) -> File:
        file = File(name)
        file.path = path
        file.size_bytes = size_bytes
        weakref.finalize(file, self._forget, path).atexit = False
        return file

    def _forget(self, path: str) -> None:
        if os.getpid() == self._pid:  # a forked child must not delete the file
            self.remove(path)
            self._unused.append(path)

    def note_upload(self, file: File) -> None:
        if file.size_bytes < MIN_COMPARED_BYTES:
            self.remove(file.path)

    def remove(self, path: str) -> None:
        """Deletes a file. If it was uploaded, calls can still refer to it."""
        with contextlib.suppress(OSError):
            os.remove(path)

    def take_unused(self) -> list[str]:
        """Returns and forgets the paths that no call will use again."""
        return [self._unused.popleft() for _ in range(len(self._unused))]

    def close(self) -> None:
        shutil.rmtree(self.dir, ignore_errors=True)


def _digest(chunks: list[Chunk]) -> str:
    digest = hashlib.sha256()
    for chunk in chunks:
        digest.update(chunk)
    return digest.hexdigest()[:32]


def _sample(chunks: list[Chunk]) -> bytes:
    """Returns a cheap fingerprint of a large value, or b"" for a small one.

    Most large values have different fingerprints.
    """
    size = sum(map(len, chunks))
    if size < MIN_COMPARED_BYTES:
        return b""

    longest = memoryview(max(chunks, key=len))
    step = len(longest) // 256 | 1
    return b"%d " % size + longest[::step].tobytes()


def _has_contents(file: File, chunks: list[Chunk]) -> bool:
    block: Any = bytearray()
    with contextlib.suppress(OSError), open(file.path, "rb") as stored:
        for chunk in map(memoryview, chunks):
            for start in range(0, len(chunk), BLOCK_BYTES):
                wanted = chunk[start:][:BLOCK_BYTES]
                if len(block) != len(wanted):
                    block = bytearray(len(wanted))

                # Unlike a memoryview, a bytearray compares with memcmp.
                if stored.readinto(block) != len(block) or block != wanted:
                    return False
        return True
    return False
