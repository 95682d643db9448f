"""Tracks the calls of one map without creating a future for each.

A Sweep is the whole map. A Span holds the outcomes of consecutive calls, and a
Slice is a part of a span that is queued or sent. Short calls share a task.
"""

from __future__ import annotations

import binascii
import collections
import concurrent.futures
import pickle
import threading
import time
from collections.abc import Iterator
from typing import Any, Callable, NamedTuple

from ._chunks import ChunkSizes
from ._errors import is_loss
from ._unread import Readable

# A group aims at this much work, so only calls under about 5 ms are grouped.
GROUP_SECONDS = 0.01
MAX_GROUP_CALLS = 256
MAX_SPAN_CALLS = 1024

Encoded = tuple[Any, ...]  # the index of a call, followed by its segments

_PENDING = object()


class Raised(NamedTuple):
    """Wraps a call's exception, to tell it from a returned value."""

    error: Any


class Sweep(Readable):
    """The state that all calls of one map share."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.group_calls = 1
        self.unsent = 0  # calls in the dispatcher's queue; guarded by its lock
        self.about: dict[str, Any] = {}
        self.preamble: tuple[list[str], ...] = ()
        self.spans: collections.deque[Any] = collections.deque()  # or futures

        # These are set if the calls may be sent in chunks.
        self.chunk_sizes: ChunkSizes | None = None
        self.is_stateless = False  # whether calls can share the function

    def record(self, sent: int, finished: int, seconds: float) -> None:
        """Adjusts the size of later groups, given how one group went."""
        limit = 4 * self.group_calls if finished == sent else finished
        fitting = int(GROUP_SECONDS * finished / max(seconds, 1e-6))
        self.group_calls = max(1, min(limit, fitting, MAX_GROUP_CALLS))

        if self.chunk_sizes:
            self.chunk_sizes.record_group(finished, seconds)

    def results(self, deadline: float | None) -> Iterator[Any]:
        """Yields the results in order, keeping no reference to them."""
        try:
            while self.spans:
                if type(self.spans[0]) is Span:
                    yield from self.spans[0].results(deadline)
                    self.spans.popleft()
                else:
                    yield self._take_future(deadline)
        finally:
            self.give_up()
            while self.spans:
                self.spans.pop().cancel()

    def _take_future(self, deadline: float | None) -> Any:
        result = self.spans[0].result(_time_until(deadline))
        self.spans.popleft()
        return result


def _time_until(deadline: float | None) -> float | None:
    return deadline and deadline - time.monotonic()


class Span:
    """Consecutive calls of a sweep. sweep.changed guards their outcomes.

    If first_index is set, its slices hold argument rows that aren't pickled
    yet, instead of Encoded calls.
    """

    __slots__ = "sweep", "first_index", "outcomes", "_open", "_notify"

    def __init__(
        self, sweep: Sweep, count: int, first_index: int | None
    ) -> None:
        self.sweep = sweep
        self.first_index = first_index
        self.outcomes: list[Any] = [_PENDING] * count  # values, or Raised
        self._open = count
        self._notify: Callable[[Span], object] | None = None

    def add_done_callback(self, notify: Callable[[Span], object]) -> None:
        """Sets the only callback. It runs under locks, and must not block."""
        with self.sweep.changed:
            if self._open:
                self._notify = notify
            else:
                notify(self)

    def has_ended(self, position: int) -> bool:
        return self.outcomes[position] is not _PENDING

    def results(self, deadline: float | None) -> Iterator[Any]:
        """Yields the results in order. Each can be read only once."""
        for position in range(len(self.outcomes)):
            if not self.has_ended(position):
                self._wait(position, _time_until(deadline))
            yield self._take(position)

    def _wait(self, position: int, timeout: float | None) -> None:
        changed = self.sweep.changed
        with changed:
            if not changed.wait_for(lambda: self.has_ended(position), timeout):
                raise concurrent.futures.TimeoutError

    def _take(self, position: int) -> Any:
        outcome = self.outcomes[position]
        self.outcomes[position] = None

        if type(outcome) is Raised:
            raise outcome.error
        return outcome

    def take_all(self) -> list[Any]:
        """Returns the outcomes of a span that has ended."""
        outcomes = self.outcomes
        self.outcomes = [None] * len(outcomes)
        return outcomes

    def cancel(self) -> None:
        """Cancels the calls. One already sent may run, but isn't resent."""
        cancelled = Raised(concurrent.futures.CancelledError())
        self.end(0, [cancelled] * len(self.outcomes))

    def end(self, start: int, outcomes: list[Any]) -> None:
        """Sets the outcomes from start on, skipping calls that have ended."""
        last = outcomes[-1] if outcomes else None  # a loss ends its group
        if type(last) is Raised and is_loss(last.error):
            self.sweep.note_failure(last.error)

        with self.sweep.changed:
            if len(outcomes) == self._open == len(self.outcomes):
                self.outcomes[:] = outcomes
                self._open = 0
            else:
                self._end_each(start, outcomes)

            self.sweep.changed.notify_all()
            if self._notify and not self._open:
                self._notify(self)
                self._notify = None

    def _end_each(self, start: int, outcomes: list[Any]) -> None:
        for position, outcome in enumerate(outcomes, start):
            if self.outcomes[position] is _PENDING:
                self.outcomes[position] = outcome
                self._open -= 1


class Slice:
    """Calls of a span that are queued or sent together. Acts as a future."""

    __slots__ = "span", "start", "calls", "may_chunk"

    def __init__(self, span: Span, start: int, calls: list[Encoded]) -> None:
        self.span = span
        self.start = start
        self.calls = calls
        self.may_chunk = True

    def encoded(self, count: int) -> list[Encoded]:
        """Returns the first count calls, pickling their rows if needed."""
        calls = self.calls[:count]
        if self.span.first_index is None:
            return calls

        rows = enumerate(calls, self.span.first_index + self.start)
        return [(index, _plain_segment((row,))) for index, row in rows]

    def chunk_part(self, count: int) -> tuple[list[Any], int]:
        """Returns the first count calls as a chunk part, and its size."""
        calls = self.calls[:count]
        if self.span.first_index is None:
            return calls, sum(map(bytes_of, calls))

        segment = _plain_segment(calls)
        return [self.span.first_index + self.start, segment], len(segment)

    def take(self, count: int) -> Slice:
        """Splits off the first count calls as a new slice."""
        first = Slice(self.span, self.start, self.calls[:count])
        first.may_chunk = self.may_chunk
        self.start += len(first.calls)
        del self.calls[:count]
        return first

    def copy(self) -> Slice:
        return Slice(self.span, self.start, self.calls[:])

    def done(self) -> bool:
        return not self.calls or self.span.has_ended(self.start)

    def set_running_or_notify_cancel(self) -> bool:
        return not self.done()

    def cancel(self) -> None:
        self.set_exception(concurrent.futures.CancelledError())

    def set_exception(self, error: BaseException | None) -> None:
        self.span.end(self.start, [Raised(error)] * len(self.calls))


def bytes_of(call: Encoded) -> int:
    """Returns an upper bound on a call's size in a message."""
    return sum(len(segment) + 3 for segment in call[1:]) + 24


def _plain_segment(value: object) -> str:
    return binascii.b2a_base64(pickle.dumps(value), newline=False).decode()
