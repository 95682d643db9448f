"""Decides when the items of Pool.map are sent in chunks, and how many.

Groups and chunks both put several calls into one task. In a group, the agent
makes each call, which costs about 0.1 ms. In a chunk, _chunk_loop makes them
without the agent. A map begins with groups. It goes back to them if its calls
become slow or need the agent, for example to remove their files.
"""

from __future__ import annotations

import collections
import itertools
import pickle
from collections.abc import Iterable, Iterator
from typing import Any

from ._chunk_loop import CHUNK_SECONDS
from ._identity import ATOMS
from ._sink import Overflow, Sink

SHORT_SECONDS = 0.001  # a slower call gains little from a chunk
GROWTH = 8
RECENT_TASKS = 8

# A chunk that ends early, after fewer calls than this, is slower than a group.
MIN_USEFUL_CALLS = 32

# How many groups of short calls must finish before chunks are used: at the
# start, and after a chunk has turned out badly.
FIRST_GROUPS = 3
GROUPS_AFTER_SETBACK = 8

MAX_PLAIN_ROW_BYTES = 128  # on average

Row = tuple[Any, ...]


class ChunkSizes:
    """Chooses the chunk size for one map from its recent answers.

    Hold the dispatcher's lock when you use it.
    """

    def __init__(self) -> None:
        self._groups_due = FIRST_GROUPS
        self._fitting: collections.deque[int]
        self._fitting = collections.deque(maxlen=RECENT_TASKS)

    def next_calls(self) -> int:
        """Returns the size of the next chunk, or 0 to send a group.

        It goes by the fastest recent task, because a busy host slows many
        tasks down. Overestimating is cheap: a chunk that is too large just
        leaves its last calls to be sent again.
        """
        return 0 if self._groups_due else max(self._fitting)

    def record_group(self, finished: int, seconds: float) -> None:
        self._fit(finished, seconds)
        if seconds > SHORT_SECONDS * finished:
            self._groups_due = max(self._groups_due, FIRST_GROUPS)
        elif self._groups_due:
            self._groups_due -= 1

    def record_chunk(self, sent: int, finished: int, seconds: float) -> None:
        self._fit(finished, seconds)
        if finished < min(sent, MIN_USEFUL_CALLS):
            self.pause()

    def pause(self) -> None:
        self._groups_due = GROUPS_AFTER_SETBACK

    def _fit(self, finished: int, seconds: float) -> None:
        in_time = int(CHUNK_SECONDS * finished / max(seconds, 1e-6))
        self._fitting.append(max(1, min(in_time, GROWTH * finished)))


def blocks_of(rows: Iterable[Row], size: int) -> Iterator[list[Row]]:
    """Yields the rows in lists of up to size.

    If the iterable raises, the rows read so far are yielded first.
    """
    remaining = iter(rows)
    while True:
        block: list[Row] = []
        try:
            block.extend(itertools.islice(remaining, size))
        except Exception:
            if block:
                yield block
            raise

        if not block:
            return
        yield block


def are_plain(rows: list[Row]) -> bool:
    """Reports whether rows are small and contain only immutable built-ins.

    Such "plain" rows can be pickled later, all together, with the same result.
    """
    budget_bytes = MAX_PLAIN_ROW_BYTES * len(rows)
    return _are_immutable(rows, budget_bytes) and _fit(rows, budget_bytes)


def _are_immutable(rows: list[Row], max_values: int) -> bool:
    tuples = rows
    while tuples:
        max_values -= sum(map(len, tuples))
        if max_values < 0:
            return False

        values = list(itertools.chain.from_iterable(tuples))
        others = set(map(type, values)) - ATOMS
        if not others:
            return True
        if others != {tuple}:
            return False

        tuples = [value for value in values if type(value) is tuple]
    return True


def _fit(rows: list[Row], limit_bytes: int) -> bool:
    pickler = pickle.Pickler(Sink(limit_bytes))
    pickler.fast = True  # no memo, so a repeated value counts each time
    try:
        pickler.dump(rows)
    except (Overflow, RecursionError, ValueError):
        return False
    return True
