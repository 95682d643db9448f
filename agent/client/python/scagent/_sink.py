"""Collects the output of a pickler without copying it."""

from __future__ import annotations

import pickle
from typing import Any

from ._files import Chunk

# Smaller buffers stay in the pickle. _worker also uses this threshold: a
# result of at least this size is returned as a file.
MIN_BUFFER_BYTES = 128 << 10


class Overflow(Exception):
    """A pickle has exceeded the limit of its sink."""


class Sink:
    """A file object for a pickler to write to.

    It keeps up to max_buffers large buffers out of band, and raises Overflow
    if the pickle exceeds limit_bytes.
    """

    def __init__(
        self, limit_bytes: float = float("inf"), max_buffers: int = 0
    ) -> None:
        self.chunks: list[Chunk] = []
        self.buffers: list[Chunk] = []
        self._limit_bytes = limit_bytes
        self._free_bytes = limit_bytes
        self._max_buffers = max_buffers

    def write(self, chunk: Any) -> None:
        if isinstance(chunk, pickle.PickleBuffer):
            chunk = chunk.raw()

        self._free_bytes -= len(chunk)
        if self._free_bytes < 0:
            raise Overflow
        self.chunks.append(chunk)

    def take(self) -> bytes:
        """Returns the bytes written so far, and resets the sink."""
        data = b"".join(self.chunks)
        self.chunks.clear()
        self._free_bytes = self._limit_bytes
        return data

    def offer(self, buffer: pickle.PickleBuffer) -> bool:
        """The pickler's buffer_callback. True keeps the buffer in band."""
        raw = buffer.raw()
        is_full = len(self.buffers) == self._max_buffers
        if is_full or len(raw) < MIN_BUFFER_BYTES:
            return True

        self.buffers.append(raw)
        return False
