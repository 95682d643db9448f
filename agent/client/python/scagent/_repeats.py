"""Pickles a large object once if many calls of one map get it."""

from __future__ import annotations

import collections
import contextlib
import itertools
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from ._chunk_loop import SCALARS
from ._identity import Repeated
from ._pickling import Codec

# How many objects to examine. Each one that turns out to be small has been
# pickled for nothing.
MAX_EXAMINED = 64

Row = tuple[Any, ...]


def rows_of(iterables: Sequence[Iterable[Any]], codec: Codec) -> Iterator[Row]:
    """Zips the iterables, replacing large repeated objects with a Repeated.

    The iterables must be passive: reading them must run none of the user's
    code.
    """
    if not any(map(_may_repeat, iterables)):
        return zip(*iterables)
    return freeze_repeated(zip(*iterables), codec)


def freeze_repeated(rows: Iterable[Row], codec: Codec) -> Iterator[Row]:
    """Replaces the large objects that recur in rows with a Repeated."""
    return map(Freezer(codec).replace, rows)


def _may_repeat(iterable: Iterable[Any]) -> bool:
    return type(iterable) in (itertools.repeat, list, tuple)


class Freezer:
    """Finds and pickles the repeated objects in one map's rows, in order."""

    def __init__(self, codec: Codec) -> None:
        self._codec = codec

        # Both are keyed by id. They keep the objects alive, so that the ids
        # aren't reused.
        self._seen: collections.OrderedDict[int, object]
        self._seen = collections.OrderedDict()
        self._frozen: dict[int, tuple[object, object]] = {}

    def replace(self, row: Row) -> Row:
        if SCALARS.issuperset(map(type, row)):
            return row

        # Leave a row alone if it contains the same object twice. The call may
        # rely on that identity, even for strings and tuples.
        ids = [id(value) for value in row if type(value) not in SCALARS]
        if len(set(ids)) < len(ids):
            return row
        return tuple(map(self._replace_one, row))

    def _replace_one(self, value: object) -> object:
        key = id(value)
        if key in self._seen and len(self._frozen) < MAX_EXAMINED:
            self._frozen[key] = value, self._freeze(self._seen.pop(key))

        if key in self._frozen:
            return self._frozen[key][1]

        if type(value) not in SCALARS:
            self._seen[key] = value
            if len(self._seen) > MAX_EXAMINED:
                self._seen.popitem(last=False)
        return value

    def _freeze(self, value: object) -> object:
        with contextlib.suppress(Exception):  # its calls report the error
            pickled = self._codec.pickle(value)
            if pickled.files and not pickled.futures:
                return Repeated(value, pickled, is_constant=True)
        return value
