"""Reads and writes the files that carry large values.

A result file contains a pickle and its out-of-band buffers. It starts with the
number of these parts and the length of each, as 8-byte integers. The parts
follow, each aligned to 64 bytes.

Large files are mapped copy-on-write, so reading an array does not copy it.
"""

from __future__ import annotations

import io
import mmap
import os
import struct
import sys
import weakref
from collections.abc import Iterable
from typing import Any, Union

ALIGNMENT = 64
MIN_MAPPED_BYTES = 1 << 20
MAX_MAPPINGS = 100  # each keeps a descriptor open

Chunk = Union[bytes, bytearray, memoryview]

_mappings: weakref.WeakSet[mmap.mmap] = weakref.WeakSet()


def private_view(path: str) -> memoryview:
    """Returns a file's contents. Writing to the view leaves the file alone."""
    with open(path, "rb") as file:
        size = os.fstat(file.fileno()).st_size

        # Windows cannot remove a file that is mapped.
        may_map = sys.platform != "win32" and len(_mappings) < MAX_MAPPINGS
        if size < MIN_MAPPED_BYTES or not may_map:
            return memoryview(_read(file, size))

        mapping = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)
        _mappings.add(mapping)
        return memoryview(mapping)


def _read(file: io.BufferedReader, size: int) -> bytearray:
    data = bytearray(size)
    if file.readinto(data) != size:
        raise EOFError(f"{file.name} is too short")
    return data


class _Joined(io.RawIOBase):
    def __init__(self, chunks: Iterable[Chunk]) -> None:
        self._left = [memoryview(chunk) for chunk in chunks if chunk][::-1]

    def readable(self) -> bool:
        return True

    def readinto(self, into: Any) -> int:
        if not self._left:
            return 0

        chunk = self._left.pop()
        size = min(len(into), len(chunk))
        into[:size] = chunk[:size]
        if size < len(chunk):
            self._left.append(chunk[size:])
        return size


def joined(chunks: Iterable[Chunk]) -> io.BufferedReader:
    """Returns a file object that reads the chunks without joining them."""
    return io.BufferedReader(_Joined(chunks))


def result_chunks(pickled: list[Chunk], buffers: list[Chunk]) -> list[Chunk]:
    """Returns the contents of a result file, as a list of chunks."""
    parts = [pickled, *([buffer] for buffer in buffers)]
    sizes = [sum(map(len, part)) for part in parts]
    head = struct.pack(f">{len(sizes) + 1}Q", len(sizes), *sizes)

    chunks: list[Chunk] = [head]
    for part, size_before in zip(parts, [len(head), *sizes]):
        chunks += [bytes(-size_before % ALIGNMENT), *part]
    return chunks


def write_result(
    path: str, pickled: list[Chunk], buffers: list[Chunk]
) -> None:
    with open(path, "wb") as file:
        file.writelines(result_chunks(pickled, buffers))


def _locate_parts(file: io.BufferedReader) -> list[slice]:
    (count,) = struct.unpack(">Q", file.read(8))
    end = 8 + 8 * count

    places = []
    for size in struct.unpack(f">{count}Q", file.read(8 * count)):
        start = end + -end % ALIGNMENT
        end = start + size
        places.append(slice(start, end))
    return places


def read_buffers(file: io.BufferedReader) -> list[bytearray]:
    """Reads a result file's buffers, then seeks to the start of its pickle."""
    pickled, *places = _locate_parts(file)

    buffers = []
    for place in places:
        file.seek(place.start)
        buffers.append(_read(file, place.stop - place.start))

    file.seek(pickled.start)
    return buffers


def map_result(path: str) -> list[memoryview]:
    """Returns private views of a result file's pickle, then its buffers."""
    view = private_view(path)
    return [view[place] for place in _locate_parts(joined([view]))]
