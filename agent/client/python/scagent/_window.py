"""Sizes the window: how many calls may be sent but not yet answered.

A call that was sent counts as running, and its future can't be cancelled. So
the window is the number of slots plus one, as in ProcessPoolExecutor. It is
wider for short calls, or workers would sit idle during round trips. It is also
wider during a Dask graph, so that a free worker can choose a call whose inputs
it already has.
"""

from __future__ import annotations

import collections

AHEAD_SECONDS = 0.1  # how much work may be queued for each slot
MAX_AHEAD = 2048


class Window:
    def __init__(self, slots: int, limit: int | None) -> None:
        self.slots = slots
        self.graphs: set[object] = set()  # the Dask graphs that are running
        self._limit = limit

        # The durations of the latest calls, up to a total of AHEAD_SECONDS for
        # each slot.
        self._latest: collections.deque[float] = collections.deque()
        self._seconds = 0.0

    def workers(self) -> int:
        return self._limit or max(self.slots, 1)

    def size(self) -> int:
        choices = self.workers() if self.graphs else 0
        return self.workers() + 1 + max(len(self._latest), choices)

    def record(self, seconds: float) -> None:
        """Notes how long a call took on its worker."""
        self._latest.append(seconds)
        self._seconds += seconds

        budget = AHEAD_SECONDS * self.workers()
        while self._seconds > budget or len(self._latest) > MAX_AHEAD:
            self._seconds -= self._latest.popleft()

    def reset(self) -> None:
        self._latest.clear()
        self._seconds = 0.0
