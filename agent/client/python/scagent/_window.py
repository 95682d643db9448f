"""Decides how many calls are sent and not yet answered.

A call that was sent counts as running, and its future cannot be cancelled. So
the window is one more than there are slots, as in ProcessPoolExecutor. Short
calls widen it, because the workers would otherwise wait for round trips. So
does a graph, so that a free worker can choose the call whose inputs it has.
"""

from __future__ import annotations

import collections

AHEAD_SECONDS = 0.1  # the work that may wait for each slot
MAX_AHEAD = 2048


class Window:
    def __init__(self, slots: int, limit: int | None) -> None:
        self.slots = slots
        self.graphs: set[object] = set()  # the running ones
        self._limit = limit

        # The durations of the latest calls that fit into AHEAD_SECONDS.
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
