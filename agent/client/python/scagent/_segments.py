"""Cuts pickles into segments, so that a large value is uploaded only once.

A large segment is a file named after its hash. So equal values share a file,
and a mutated value gets a new one. Two rules give a value the same bytes in
different calls:

- The pickler writes the contents of a large array or string in one piece,
  which becomes a segment.
- Other large values are pickled ahead of the call, by the same pickler, whose
  memo preserves their identity.
"""

from __future__ import annotations

import binascii
import functools
import itertools
import pickle
import types
from collections.abc import Iterable
from typing import Any, Callable

from ._chunk_loop import SCALARS
from ._files import Chunk
from ._sink import Overflow, Sink
from ._spool import Spool
from ._state import BUFFERS
from ._versions import closure_of, globals_of

# A larger argument becomes a file, which each worker receives only once.
LARGE_BYTES = 16 << 10
FRAME_BYTES = 64 << 10  # the pickler does not buffer contents of this size
MAX_SEGMENTS = 32  # per pickle
MAX_LARGE_VALUES = 32  # per call
MAX_CHILDREN = 16  # per container


NewPickler = Callable[[Sink], Any]


class Cutter:
    """Pickles values into segments: base64 strings, or files in the spool.

    One pickle's base64 segments hold at most inline_bytes in total.
    """

    def __init__(self, spool: Spool, inline_bytes: int) -> None:
        self._spool = spool
        self._inline_bytes = inline_bytes

        # For each large value's id, how many consecutive pickles contained it.
        # This only decides the order of the values, so a reused id is
        # harmless.
        self._streaks: dict[int, int] = {}

    def cut(self, value: object, new_pickler: NewPickler) -> list[str]:
        whole = _pickle_if_small(value, new_pickler)
        if whole:
            return self._store([whole])

        sink = Sink(max_buffers=MAX_SEGMENTS)
        segments = self._store(self._cut_large(value, new_pickler, sink))
        buffers = [self._spool.store([buffer]) for buffer in sink.buffers]
        return [*segments, BUFFERS, *buffers] if buffers else segments

    def _store(self, groups: list[list[Chunk]]) -> list[str]:
        segments: list[str] = []
        free_bytes = self._inline_bytes
        for chunks in groups:
            size = sum(map(len, chunks))
            if size > free_bytes:
                segments.append(self._spool.store(chunks))
                continue

            free_bytes -= size
            text = binascii.b2a_base64(b"".join(chunks), newline=False)
            segments.append(text.decode())
        return segments

    def _cut_large(
        self, value: object, new_pickler: NewPickler, sink: Sink
    ) -> list[list[Chunk]]:
        # The bytes of a value depend on the values before it, so those that
        # most calls share go first.
        large = _large_values(value, new_pickler)
        streaks = {id(v): self._streaks.get(id(v), 0) + 1 for v in large}
        self._streaks = streaks
        large.sort(key=lambda v: -streaks[id(v)])

        groups = []
        pickler = new_pickler(sink)
        for part in (*large, value):
            pickler.dump(part)
            groups += _separate_contents(sink.chunks)
            sink.chunks = []
        return groups


def _pickle_if_small(value: object, new_pickler: NewPickler) -> list[Chunk]:
    sink = Sink(LARGE_BYTES)
    try:
        new_pickler(sink).dump(value)
    except Overflow:
        return []
    return sink.chunks


def _large_values(root: object, new_pickler: NewPickler) -> list[object]:
    """Returns large values within root, each before its containers."""
    found: list[object] = []
    seen = {id(root)}

    def visit(parent: object, depth: int) -> None:
        for child in itertools.islice(_children(parent), MAX_CHILDREN):
            if len(found) + depth >= MAX_LARGE_VALUES:
                return
            if type(child) in SCALARS or id(child) in seen:
                continue

            seen.add(id(child))
            if not _pickle_if_small(child, new_pickler):
                visit(child, depth + 1)
                found.append(child)

    visit(root, 0)
    return found


def _children(value: Any) -> Iterable[object]:
    if type(value) in (tuple, list):
        return list(value[:MAX_CHILDREN])
    if type(value) is dict:
        return value.values()
    if type(value) is functools.partial:
        return value.func, value.args, value.keywords
    if isinstance(value, types.MethodType):
        return (value.__self__,)
    if isinstance(value, types.FunctionType):
        return (*closure_of(value), *globals_of(value).values())
    return ()


def _separate_contents(chunks: list[Chunk]) -> list[list[Chunk]]:
    groups = [list(run) for _, run in itertools.groupby(chunks, _is_contents)]
    return groups if len(groups) <= MAX_SEGMENTS else [chunks]


def _is_contents(chunk: Chunk) -> bool:
    """Guesses whether a chunk is raw data rather than pickle opcodes.

    A wrong guess only moves a segment boundary.
    """
    starts = pickle.FRAME, pickle.PROTO + b"\x05" + pickle.FRAME
    if isinstance(chunk, bytes) and chunk.startswith(starts):
        return False
    return len(chunk) >= FRAME_BYTES
