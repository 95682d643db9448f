"""The Pool: the interface of multiprocessing.Pool on top of an Executor."""

from __future__ import annotations

import atexit
import functools
import itertools
import multiprocessing.pool
import operator
import os
import queue
import sys
import threading
import weakref
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import Future
from multiprocessing.pool import CLOSE, RUN, TERMINATE
from typing import Any, Callable, NoReturn, Optional, TypeVar

from ._executor import Executor
from ._identity import frozen_form
from ._iterables import are_passive
from ._notices import warn
from ._pickling import Pickled
from ._pool_results import (
    AnyCall,
    AsyncResult,
    Callback,
    Collector,
    IMapIterator,
)
from ._repeats import freeze_repeated
from ._sweep import Sweep
from ._worker import run_chunk

T = TypeVar("T")
Rows = Iterable[tuple[Any, ...]]
Event = Optional[Callable[[], None]]  # None ends the result thread

_live: weakref.WeakSet[Pool] = weakref.WeakSet()


class Pool:
    """Runs calls on the workers of a pool, like multiprocessing.Pool.

    One thread delivers all results and runs all callbacks. Each imap has
    another thread, which reads its iterable.

    Args:
        processes: how many calls may run at once. Default: all slots.
        initializer: runs in each process before its first call.
        initargs: the arguments of the initializer.
        maxtasksperchild: replace each process after this many calls.
        context: ignored.
        options: keyword options of Executor, such as project and environment.
    """

    _state: str = TERMINATE  # until the constructor has succeeded

    def __init__(
        self,
        processes: int | None = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        maxtasksperchild: int | None = None,
        context: object = None,
        **options: Any,
    ) -> None:
        if processes is not None and processes < 1:
            raise ValueError(f"processes must be at least 1, not {processes}")
        if not _is_count(maxtasksperchild):
            raise ValueError(
                "maxtasksperchild must be a positive integer or None, "
                f"not {maxtasksperchild!r}"
            )

        self._executor = Executor(
            processes,
            context,
            initializer,
            initargs,
            max_tasks_per_child=maxtasksperchild,
            **options,
        )
        self._dispatcher = self._executor._dispatcher
        _warn_of_unused_slots(processes, self._dispatcher.window.slots)

        # The thread has no reference to the pool, so an idle pool can be
        # garbage collected.
        self._events: queue.SimpleQueue[Event] = queue.SimpleQueue()
        self._thread = threading.Thread(
            target=_deliver, args=(self._events,), daemon=True
        )
        self._thread.start()
        weakref.finalize(self, self._events.put, None)

        self._executor._unread = None  # the collectors note the failures
        self._unread = self._dispatcher.unread
        weakref.finalize(self, self._unread.warn).atexit = False

        # The lock guards the fields below. Callbacks never run while it is
        # held.
        self._lock = threading.RLock()
        self._open: set[Collector] = set()
        self._state = RUN
        _live.add(self)

    @property
    def _processes(self) -> int:
        """How many calls can run at once. Scripts read this name."""
        return self._dispatcher.window.workers()

    @property
    def _pool(self) -> list[None]:
        """A dummy list, for scripts that count processes by its length."""
        return [None] * self._processes

    def apply(
        self,
        func: Callable[..., T],
        args: Iterable[Any] = (),
        kwds: Mapping[str, Any] | None = None,
    ) -> T:
        """Returns func(*args, **kwds)."""
        return self.apply_async(func, args, kwds).get()

    def apply_async(
        self,
        func: Callable[..., T],
        args: Iterable[Any] = (),
        kwds: Mapping[str, Any] | None = None,
        callback: Callback[T] = None,
        error_callback: Callback[BaseException] = None,
    ) -> AsyncResult[T]:
        """Schedules func(*args, **kwds), and pickles the arguments now."""
        def submit() -> Iterator[AnyCall]:
            yield self._executor.submit(func, *args, **(kwds or {}))

        only = operator.itemgetter(0)
        result = AsyncResult(self, False, only, callback, error_callback)
        self._register(result)
        self._feed(result, submit())
        return result

    def map(
        self,
        func: Callable[[Any], T],
        iterable: Iterable[Any],
        chunksize: int | None = None,
    ) -> list[T]:
        """Returns func(item) for all items, once every call has ended."""
        return self.map_async(func, iterable, chunksize).get()

    def map_async(
        self,
        func: Callable[[Any], T],
        iterable: Iterable[Any],
        chunksize: int | None = None,
        callback: Callback[list[T]] = None,
        error_callback: Callback[BaseException] = None,
    ) -> AsyncResult[list[T]]:
        """Like map, but doesn't wait. A callback runs once for all items."""
        return self.starmap_async(
            func, zip(iterable), chunksize, callback, error_callback
        )

    def starmap(
        self,
        func: Callable[..., T],
        iterable: Iterable[Iterable[Any]],
        chunksize: int | None = None,
    ) -> list[T]:
        """Returns func(*item) for all items, once every call has ended."""
        return self.starmap_async(func, iterable, chunksize).get()

    def starmap_async(
        self,
        func: Callable[..., T],
        iterable: Iterable[Iterable[Any]],
        chunksize: int | None = None,
        callback: Callback[list[T]] = None,
        error_callback: Callback[BaseException] = None,
    ) -> AsyncResult[list[T]]:
        """Like starmap, but doesn't wait. A callback runs only once."""
        self._check_running()
        items = list(iterable)
        may_chunk = chunksize is None and self._executor._may_chunk
        if chunksize is None or not items:
            chunksize = 1  # the executor batches short calls by itself
        _check_chunksize(chunksize)

        result: AsyncResult[list[T]] = AsyncResult(
            self, chunksize > 1, list, callback, error_callback
        )
        frozen = self._freeze(func, is_constant=True)
        rows: Rows = map(tuple, items)
        if may_chunk:
            calls = self._executor._submit_for_chunks(frozen, rows)
        else:
            if chunksize == 1:
                rows = freeze_repeated(rows, self._executor._codec)
            calls = self._calls(
                Sweep(), frozen, rows, chunksize, is_passive=True
            )

        self._register(result)

        if items:
            self._feed(result, calls)
        else:
            result.set_total(0)
        return result

    def imap(
        self,
        func: Callable[[Any], T],
        iterable: Iterable[Any],
        chunksize: int = 1,
    ) -> IMapIterator[T]:
        """Yields func(item) in order. The iterable may be endless."""
        return self._imap(func, iterable, chunksize, is_ordered=True)

    def imap_unordered(
        self,
        func: Callable[[Any], T],
        iterable: Iterable[Any],
        chunksize: int = 1,
    ) -> IMapIterator[T]:
        """Like imap, but yields the results in the order they finish."""
        return self._imap(func, iterable, chunksize, is_ordered=False)

    def _imap(
        self,
        func: Callable[[Any], T],
        iterable: Iterable[Any],
        chunksize: int,
        is_ordered: bool,
    ) -> IMapIterator[T]:
        self._check_running()
        _check_chunksize(chunksize)

        results: IMapIterator[T]
        results = IMapIterator(self, chunksize > 1, is_ordered)
        sweep = Sweep()
        frozen = self._freeze(func, is_constant=are_passive([iterable]))
        calls = self._calls(sweep, frozen, zip(iterable), chunksize)
        self._register(results)

        args = results, self._pace(calls, results, sweep)
        threading.Thread(target=self._feed, args=args, daemon=True).start()
        return results

    def _freeze(self, func: object, is_constant: bool) -> object:
        self._executor._codec.settings.refresh()
        frozen = self._executor._pickle_once(func, is_constant)

        pickled = frozen_form(frozen)
        if isinstance(pickled, Pickled) and pickled.has_generator:
            self._executor._codec.notices.once(
                "generator",
                f"{pickled.name} carries a random generator, and each item "
                "gets its own copy, so all items that draw from it without "
                "reseeding get the same numbers"
                "; hint: pass a seed with each item, and create the generator "
                "from it",
            )
        return frozen

    def _calls(
        self,
        sweep: Sweep,
        frozen: Any,
        rows: Rows,
        chunksize: int,
        is_passive: bool = False,
    ) -> Iterator[AnyCall]:
        """Returns an iterator that submits calls as it is advanced."""
        executor = self._executor
        if chunksize > 1:
            chunks = _chunks(rows, chunksize)
            return (executor.submit(run_chunk, frozen, c) for c in chunks)
        if executor._may_group:
            return executor._submit_rows(sweep, frozen, rows, is_passive)
        return (executor.submit(frozen, *row) for row in rows)

    def _pace(
        self, calls: Iterator[AnyCall], collector: Collector, sweep: Sweep
    ) -> Iterator[AnyCall]:
        """Throttles calls to what is needed to fill the window with groups.

        Unread results don't hold it back, because join must return even if
        nothing reads them.
        """
        window = self._dispatcher.window
        for sent, call in enumerate(calls, start=1):
            yield call

            tasks = window.size() + 2 * window.workers()
            collector.await_received(sent - tasks * sweep.group_calls)
            if collector.is_stopped:
                return

    def _feed(self, collector: Collector, calls: Iterator[AnyCall]) -> None:
        """Submits the calls, and routes their outcomes to the collector.

        If the iterable raises, its exception becomes the last outcome.
        """
        events = self._events
        total = 0

        def enqueue(position: int, call: AnyCall) -> None:
            events.put(functools.partial(collector.receive, position, call))

        try:
            for call in calls:
                if collector.is_stopped:
                    call.cancel()
                    return

                call.add_done_callback(functools.partial(enqueue, total))
                total += 1
        except Exception as error:
            failed: Future[Any] = Future()
            failed.set_exception(error)
            enqueue(total, failed)
            total += 1
        except BaseException:
            self._stop_calls()
            raise

        events.put(functools.partial(collector.set_total, total))

    def _check_running(self) -> None:
        if self._state != RUN:
            raise ValueError("The pool has been closed or terminated.")

    def _register(self, collector: Collector) -> None:
        with self._lock:
            self._check_running()
            self._dispatcher.check_open()
            self._open.add(collector)

    def _forget(self, collector: Collector) -> None:
        with self._lock:
            self._open.discard(collector)
            self._end_if_idle()

    def _end_if_idle(self) -> None:
        """Shuts the executor down if the pool is closed and has no work.

        close can't do that at once, as an imap may have more items to submit.
        """
        with self._lock:
            if self._state != RUN and not self._open:
                self._executor.shutdown(wait=False)
                self._events.put(None)

    def _stop_calls(self) -> None:
        with self._lock:
            for collector in list(self._open):
                collector.stop()

            self._open.clear()
            self._end_if_idle()
            self._dispatcher.stop()

    def close(self) -> None:
        """Stops accepting work. Earlier calls and imaps continue."""
        with self._lock:
            if self._state == RUN:
                self._state = CLOSE
                self._end_if_idle()

    def terminate(self) -> None:
        """Stops all calls and waits for them. Their callbacks don't run."""
        with self._lock:
            self._state = TERMINATE
            self._stop_calls()
        self.join()

    def join(self) -> None:
        """Waits for all calls and callbacks, after close or terminate."""
        if self._state == RUN:
            raise ValueError("Call close() or terminate() before join().")

        try:
            if threading.current_thread() is not self._thread:
                self._thread.join()
            self._dispatcher.wait()
        except KeyboardInterrupt:
            self._stop_calls()
            raise
        self._unread.warn()

    def __enter__(self) -> Pool:
        self._check_running()
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.terminate()
        self._unread.end_block(error)

    def __reduce__(self) -> NoReturn:
        raise NotImplementedError(
            "A pool can't be pickled or passed to another process."
        )

    # The standard __del__ reads _state, and emits a ResourceWarning if the
    # pool is still open.
    __del__: Any = vars(multiprocessing.pool.Pool)["__del__"]


def _is_count(value: object) -> bool:
    return value is None or (isinstance(value, int) and value >= 1)


def _check_chunksize(chunksize: int) -> None:
    if chunksize < 1:
        raise ValueError(f"chunksize must be at least 1, not {chunksize}")


def _chunks(rows: Rows, size: int) -> Iterator[list[tuple[Any, ...]]]:
    remaining = iter(rows)
    while chunk := list(itertools.islice(remaining, size)):
        yield chunk


def _warn_of_unused_slots(processes: int | None, slots: int) -> None:
    """Warns if processes equals the local CPU count but there are more slots.

    A script that passes its number of cores most likely wants all there are.
    """
    if processes and processes == os.cpu_count() and processes < slots:
        warn(
            f"Pool({processes}) uses only {processes} of the {slots} slots"
            "; hint: to use them all, call Pool() without a number"
        )


def _deliver(events: queue.SimpleQueue[Event]) -> None:
    while event := events.get():
        event()
        del event  # it would keep its result and its pool alive


@atexit.register
def _terminate_all() -> None:
    """Terminates all pools at exit.

    This runs before the exit handler of _dispatch, which would wait for calls.
    """
    for pool in list(_live):
        pool.terminate()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_live.clear)
