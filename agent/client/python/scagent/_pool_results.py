"""The objects that the methods of a Pool return."""

from __future__ import annotations

import logging
import multiprocessing
import multiprocessing.pool
import re
import threading
from concurrent.futures import Future
from typing import Any, Callable, Generic, NamedTuple, Optional, Protocol
from typing import TypeVar, Union

from ._errors import RemoteTraceback, TaskError
from ._sweep import Raised, Span
from ._unread import Readable, Unread
from ._worker import _encode

T = TypeVar("T")
AnyCall = Union[Future[Any], Span]
Callback = Optional[Callable[[T], object]]

# Matches a traceback that begins in _worker._encode, which means that the call
# returned but its result couldn't be pickled.
_ENCODING_FRAME = re.compile(
    rf'^Traceback .*\n  File ".*_worker\.py", .* in {_encode.__name__}$',
    re.MULTILINE,
)


class Owner(Protocol):
    """The part of Pool that the result objects use."""

    _unread: Unread

    def _forget(self, collector: Collector) -> None: ...

    def _stop_calls(self) -> None: ...


class Outcome(NamedTuple):
    values: list[Any]  # several for a chunk or a span; none after an error
    error: BaseException | None = None  # the first, if there were several


class Collector(Readable):
    """Collects the outcomes for one Pool method call, such as a map.

    It keeps the pool alive until the last call ends. The pool's result thread
    calls receive and set_total. If there are no items, the caller's thread
    calls set_total instead.
    """

    def __init__(self, owner: Owner, is_chunked: bool) -> None:
        self._is_chunked = is_chunked
        self.unread = owner._unread

        # The condition guards the fields below. Callbacks never run while it
        # is held.
        self._changed = threading.Condition()
        self._owner: Owner | None = owner
        self._received = 0
        self._total: int | None = None
        self._is_complete = False
        self.is_stopped = False

    def _store(self, position: int, outcome: Outcome) -> None:
        """Saves an outcome. The lock is held during the call."""
        raise NotImplementedError

    def _conclude(self) -> None:
        """Runs after the last outcome, before any waiter sees the end."""

    def _values_of(self, call: AnyCall) -> list[Any]:
        """Returns a value or a Raised for each item of a future or a span.

        A chunk that failed gives a single Raised.
        """
        if isinstance(call, Span):
            return call.take_all()

        try:
            value = call.result(None)
        except BaseException as error:
            return [Raised(error)]
        return list(value) if self._is_chunked else [value]

    def receive(self, position: int, call: AnyCall) -> None:
        values = self._values_of(call)
        errors = [value.error for value in values if type(value) is Raised]

        outcome = Outcome(values)
        if errors:
            errors[0] = _as_standard(errors[0])
            outcome = Outcome([], errors[0])

        with self._changed:
            if self.is_stopped:
                return

            self._store(position, outcome)
            for error in errors:
                self.note_failure(error)

            self._received += 1
            self._changed.notify_all()
        self._complete_if_last()

    def set_total(self, total: int) -> None:
        self._total = total
        self._complete_if_last()

    def _complete_if_last(self) -> None:
        owner = self._owner
        if not owner or self._received != self._total:
            return

        self._conclude()
        with self._changed:
            self._is_complete = True
            self._owner = None
            self._changed.notify_all()
        owner._forget(self)

    def stop(self) -> None:
        """Drops all later outcomes, so that no callback runs for them."""
        with self._changed:
            self.is_stopped = self._received != self._total
            if self.is_stopped:
                self._owner = None
            self._changed.notify_all()

    def await_received(self, count: int) -> None:
        with self._changed:
            self._changed.wait_for(
                lambda: self._received >= count or self.is_stopped
            )

    def _wait(self, is_met: Callable[[], bool], timeout: float | None) -> None:
        """Waits until is_met returns True or the timeout expires.

        Without a timeout, it also returns if the calls were stopped.
        """
        def is_over() -> bool:
            return is_met() or (self.is_stopped and timeout is None)

        try:
            with self._changed:
                self._changed.wait_for(is_over, timeout)
        except KeyboardInterrupt:
            if owner := self._owner:
                owner._stop_calls()
            raise

    def _missing(self, timeout: float | None) -> Exception:
        if timeout is not None:
            return multiprocessing.TimeoutError()

        return TaskError(
            "The calls were stopped by terminate(), Ctrl-C or the end of a "
            "with block. Read the results first, or call close() and join().",
            "cancelled",
        )


class AsyncResult(Collector, Generic[T]):
    """The result of apply_async, map_async or starmap_async."""

    def __init__(
        self,
        owner: Owner,
        is_chunked: bool,
        shape: Callable[[list[Any]], T],
        callback: Callback[T],
        error_callback: Callback[BaseException],
    ) -> None:
        super().__init__(owner, is_chunked)
        self._shape = shape  # makes the result from the values of all calls
        self._callback = callback
        self._error_callback = error_callback

        self._outcomes: dict[int, Outcome] = {}
        self._error: BaseException | None = None
        self._value: T

    def _store(self, position: int, outcome: Outcome) -> None:
        self._outcomes[position] = outcome

    def _conclude(self) -> None:
        values = []
        for position in range(self._received):
            outcome = self._outcomes.pop(position)
            values += outcome.values
            if self._error is None:
                self._error = outcome.error

        if self._error is not None:
            if self._error_callback is not None:
                self.mark_read(self._error)
            _run_callback(self._error_callback, self._error)
            return

        self._value = self._shape(values)
        if self._received:  # the standard pool skips it for an empty map
            _run_callback(self._callback, self._value)

    def ready(self) -> bool:
        """Reports whether all calls and the callback have ended."""
        return self._is_complete

    def successful(self) -> bool:
        """Reports whether no call raised. Raises ValueError until ready."""
        if not self.ready():
            raise ValueError("The calls haven't finished yet.")
        self.mark_read(self._error)
        return self._error is None

    def wait(self, timeout: float | None = None) -> None:
        """Blocks until the result is ready, or for at most timeout seconds."""
        self._wait(self.ready, timeout)

    def get(self, timeout: float | None = None) -> T:
        """Returns the result, or raises the first failed item's exception.

        Raises multiprocessing.TimeoutError after timeout seconds.
        """
        self.wait(timeout)
        if not self.ready():
            raise self._missing(timeout)
        if self._error is not None:
            self.mark_read(self._error)
            raise self._error
        return self._value


class IMapIterator(Collector, Generic[T]):
    """The results of imap or imap_unordered.

    Iteration can continue after an exception, unless chunksize is above 1.
    """

    def __init__(
        self, owner: Owner, is_chunked: bool, is_ordered: bool
    ) -> None:
        super().__init__(owner, is_chunked)
        self._is_ordered = is_ordered

        self._outcomes: dict[int, Outcome] = {}
        self._position = 0  # the key of the outcome that next() reads
        self._has_failed_chunk = False

    def _store(self, position: int, outcome: Outcome) -> None:
        outcome.values.reverse()  # next() pops them from the end
        key = position if self._is_ordered else self._received
        self._outcomes[key] = outcome

    def _is_exhausted(self) -> bool:
        return self._has_failed_chunk or self._position == self._total

    def _can_answer(self) -> bool:
        return self._position in self._outcomes or self._is_exhausted()

    def __iter__(self) -> IMapIterator[T]:
        return self

    def __next__(self) -> T:
        return self.next()

    def next(self, timeout: float | None = None) -> T:
        """Returns the next result, or raises its exception.

        Raises multiprocessing.TimeoutError after timeout seconds.
        """
        while True:
            self._wait(self._can_answer, timeout)
            with self._changed:
                if self._can_answer():
                    return self._take()
                if timeout is not None or self.is_stopped:
                    raise self._missing(timeout)
            # Another thread has taken the result.

    def _take(self) -> T:
        if self._is_exhausted():
            raise StopIteration

        values, error = self._outcomes[self._position]
        if len(values) <= 1:
            del self._outcomes[self._position]
            self._position += 1

        if error is not None:
            self.mark_read(error)

            # Later results would no longer line up with their items.
            self._has_failed_chunk = self._is_chunked
            raise error

        value: T = values.pop()
        return value


def _run_callback(callback: Callback[T], value: T) -> None:
    """Runs a callback, and logs any exception that it raises.

    An exception must not end the thread that delivers all results.
    """
    if callback is None:
        return

    try:
        callback(value)
    except BaseException:
        logging.getLogger("scagent").exception(
            "scagent: error: a pool callback raised an exception"
        )


def _as_standard(error: BaseException) -> BaseException:
    """Converts a call's exception to what multiprocessing.Pool would raise."""
    if not isinstance(error.__cause__, RemoteTraceback):
        return error

    text = str(error.__cause__)
    standard: Any = multiprocessing.pool  # the stubs lack these classes
    if _ENCODING_FRAME.search(text):
        error = standard.MaybeEncodingError(error, None)
        setattr(error, "value", "<a value on the worker>")

    # An exception that is a frozen dataclass rejects a plain assignment.
    cause = standard.RemoteTraceback(text)
    BaseException.__setattr__(error, "__cause__", cause)
    return error
