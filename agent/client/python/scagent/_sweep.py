"""The calls of one map. They need no futures, and short ones share a task."""

from __future__ import annotations

import collections
import concurrent.futures
import threading
import time
from collections.abc import Iterator
from typing import Any, Callable

GROUP_SECONDS = 0.01
MAX_GROUP_CALLS = 256

_PENDING, _RETURNED, _RAISED = range(3)


class Sweep:
    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.group_calls = 1
        self.about: dict[str, Any] = {}
        self.preamble: tuple[list[str], ...] = ()
        self.calls: collections.deque[Any] = collections.deque()  # or futures

    def record(self, sent: int, finished: int, seconds: float) -> None:
        """Fits the size of groups to the answer for one."""
        limit = 4 * self.group_calls if finished == sent else finished
        fitting = int(GROUP_SECONDS * finished / max(seconds, 1e-6))
        self.group_calls = max(1, min(limit, fitting, MAX_GROUP_CALLS))

    def wait(self, item: Item, timeout: float | None) -> None:
        with self.changed:
            if not self.changed.wait_for(item.done, timeout):
                raise concurrent.futures.TimeoutError

    def results(self, deadline: float | None) -> Iterator[Any]:
        try:
            while self.calls:
                timeout = deadline and deadline - time.monotonic()
                yield self._take_next(timeout)
        finally:
            while self.calls:
                self.calls.pop().cancel()

    def _take_next(self, timeout: float | None) -> Any:
        """Keeps no reference to the result, so that the caller can free it."""
        result = self.calls[0].result(timeout)
        self.calls.popleft()
        return result


class Item:
    """A call with the methods of a future, at a tenth of its size."""

    __slots__ = "sweep", "index", "segments", "_state", "_outcome", "_notify"

    def __init__(self, sweep: Sweep, index: int, segments: list[str]) -> None:
        self.sweep = sweep
        self.index = index
        self.segments = tuple(segments)
        self._state = _PENDING
        self._outcome: Any = None
        self._notify: Callable[[Item], object] | None = None

    def add_done_callback(self, notify: Callable[[Item], object]) -> None:
        """Sets the only callback. It runs under locks, and must not block."""
        with self.sweep.changed:
            if self.done():
                notify(self)
            else:
                self._notify = notify

    def done(self) -> bool:
        return self._state >= _RETURNED

    def result(self, timeout: float | None) -> Any:
        """Unlike a future, an item gives its result only once."""
        if not self.done():
            self.sweep.wait(self, timeout)
        if self._state == _RAISED:
            raise self._outcome

        # The group of this call may outlive the use of the result.
        result = self._outcome
        self._outcome = None
        return result

    def cancel(self) -> None:
        """A call that was sent may still run, but it is not sent again."""
        self.set_exception(concurrent.futures.CancelledError())

    def set_running_or_notify_cancel(self) -> bool:
        return not self.done()

    def set_result(self, result: object) -> None:
        self._end(_RETURNED, result)

    def set_exception(self, error: BaseException | None) -> None:
        self._end(_RAISED, error)

    def _end(self, state: int, outcome: object) -> None:
        with self.sweep.changed:
            if not self.done():
                self._outcome = outcome
                self._state = state
                self.sweep.changed.notify_all()
                if self._notify:
                    self._notify(self)
                    self._notify = None
