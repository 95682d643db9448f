"""Implements submit and map for Executor and for Executor.options()."""

from __future__ import annotations

import concurrent.futures
import contextlib
import copy
import itertools
import operator
import time
import types
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from typing import Any, Callable, TypeVar

from ._bridge import Message
from ._calls import Call
from ._chunks import ChunkSizes, blocks_of
from ._dispatch import Dispatcher
from ._graph import Graph
from ._identity import Opaque, frozen_form
from ._interrupts import is_from_user
from ._iterables import are_passive
from ._pickling import Definition, is_stateless, name_of
from ._repeats import Freezer, rows_of
from ._rows import RowEncoder
from ._sweep import MAX_SPAN_CALLS, Encoded, Span, Sweep
from ._unread import Unread
from ._worker import run_batch, run_chunk

T = TypeVar("T")


class Submitter(concurrent.futures.Executor):
    # Whether several calls may share a task. They can't with retries or time
    # limits, which the agent applies to whole tasks.
    _may_group = False

    # Whether each submission asks for a new scan of the project, so that the
    # call sees the files as they are now, or newer.
    _scans = True

    def __init__(self, graph: Graph, lazy: bool, about: Message) -> None:
        self._graph = graph
        self._dispatcher = graph.dispatcher
        self._codec = graph.dispatcher.codec
        self._unread: Unread | None = graph.dispatcher.unread
        self._lazy = lazy
        self._about = about  # further fields for the message of each call

    def _with_hints(self, **hints: object) -> Submitter:
        """Returns a copy that adds scheduling hints to its calls."""
        hinted = copy.copy(self)
        hinted._about = {**self._about, **hints}
        return hinted

    def _describe(self, fn: object, args: Any = ()) -> Message:
        if fn is run_chunk:
            fn = args[0]
        elif fn is run_batch:
            fn = args[0][0][0]

        variables = self._dispatcher.variables_for_call()
        return {**self._about, **variables, "function": name_of(fn)}

    def submit(
        self, fn: Callable[..., T], /, *args: Any, **kwargs: Any
    ) -> Future[T]:
        """Schedules fn(*args, **kwargs), and pickles the arguments now.

        If an argument is a future of this executor, the call gets its result.
        """
        future: Future[T]
        if _is_of_dask_scheduler(fn):
            future = self._submit_for_dask(fn, *args)
        else:
            future = self._submit(fn, args, kwargs, None)
        return future

    def _submit_for_dask(self, fn: object, *args: Any) -> Any:
        future = self._submit(fn, args, {}, None)
        future.mark_read()  # Dask raises the first failure
        return future

    def _submit(
        self, fn: object, args: object, kwargs: object, sweep: Sweep | None
    ) -> Any:
        self._dispatcher.check_open()
        if self._scans and not sweep:
            self._codec.settings.refresh()

        try:
            pickled = self._codec.encode(fn, args, kwargs)
        except Exception as error:
            failed = Call(self._dispatcher)
            failed.set_exception(error)
            return failed

        pickled.about = self._describe(fn, args)
        if self._scans:
            self._dispatcher.ask_for_scan()

        if self._lazy or pickled.futures:
            return self._graph.submit(pickled, self._lazy, self._unread)
        if not sweep or pickled.files:
            return self._dispatcher.submit(pickled, self._unread)

        call = self._dispatcher.next_index(), *pickled.segments
        return self._dispatcher.submit_span(sweep, [call])

    def _is_submit_replaced(self) -> bool:
        """Reports whether submit was overridden or patched.

        If so, map must call it for each item, which a Sweep wouldn't do.
        """
        return getattr(self.submit, "__func__", None) is not Submitter.submit

    def _try_freeze(self, fn: object) -> Any:
        try:
            return self._codec.freeze(fn)
        except Exception:
            return fn  # its futures report why it cannot be pickled

    def _pickle_once(self, fn: object, is_constant: bool) -> Any:
        if self._is_submit_replaced():
            return self._try_freeze(fn)

        try:
            return self._codec.freeze_any(fn, is_constant)
        except Exception:
            return fn  # its futures report why it cannot be pickled

    def _submit_rows(
        self, sweep: Sweep, fn: object, rows: Iterable[Any], is_passive: bool
    ) -> Iterator[Any]:
        """Returns an iterator that submits rows, yielding spans or futures.

        Unless is_passive is set, each step reads and submits a single row.
        """
        sweep.about = self._describe(fn)
        if is_passive:
            encoder = RowEncoder(self._codec, fn)
            return self._submit_at_once(sweep, encoder, fn, rows)
        return self._submit_in_turn(sweep, fn, rows)

    def _submit_for_chunks(
        self, fn: object, rows: Iterable[Any]
    ) -> Iterator[Any]:
        """Like _submit_rows for passive rows, but allows sending chunks."""
        sweep = Sweep()
        sweep.about = self._describe(fn)
        sweep.chunk_sizes = ChunkSizes()
        sweep.is_stateless = _is_loaded_once(frozen_form(fn))

        encoder = RowEncoder(self._codec, fn)
        freezer = Freezer(self._codec)
        for block in blocks_of(rows, MAX_SPAN_CALLS):
            if encoder.accepts_plain(block):
                sweep.preamble = encoder.preamble
                first = self._dispatcher.take_indexes(len(block))
                yield self._dispatcher.submit_span(sweep, block, first)
            else:
                frozen = map(freezer.replace, block)
                yield from self._submit_at_once(sweep, encoder, fn, frozen)

    def _submit_at_once(
        self,
        sweep: Sweep,
        encoder: RowEncoder,
        fn: object,
        rows: Iterable[Any],
    ) -> Iterator[Any]:
        calls: list[Encoded] = []
        max_calls = 1  # the first calls start while others are pickled

        for row in rows:
            segment = encoder.encode(row)
            if segment:
                calls.append((self._dispatcher.next_index(), segment))

            if calls and (not segment or len(calls) >= max_calls):
                yield self._submit_span(sweep, encoder, calls)
                calls = []
                max_calls = min(2 * max_calls, MAX_SPAN_CALLS)
            if not segment:
                yield self._submit(fn, row, {}, sweep)

        if calls:
            yield self._submit_span(sweep, encoder, calls)

    def _submit_in_turn(
        self, sweep: Sweep, fn: object, rows: Iterable[Any]
    ) -> Iterator[Any]:
        """Submits one row at a time, for an iterable that may change fn.

        Before each row, it checks that the first pickle of fn is still valid.
        """
        is_frozen = isinstance(fn, Opaque)
        first = fn
        if not is_frozen:
            first = None
            if is_stateless(fn):
                first = self._pickle_once(fn, is_constant=False)

        encoder = RowEncoder(self._codec, first)
        is_unchanged = True
        for row in rows:
            if is_unchanged and not is_frozen:
                is_unchanged = self._try_freeze(fn) is frozen_form(first)

            encoder.forget_versions()
            if segment := is_unchanged and encoder.encode(row):
                call = self._dispatcher.next_index(), segment
                yield self._submit_span(sweep, encoder, [call])
            else:
                yield self._submit(fn, row, {}, sweep)

    def _submit_span(
        self, sweep: Sweep, encoder: RowEncoder, calls: list[Encoded]
    ) -> Span:
        sweep.preamble = encoder.preamble
        self._dispatcher.ask_for_scan()  # the iterable may have written files
        return self._dispatcher.submit_span(sweep, calls)

    def map(
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        **options: Any,
    ) -> Iterator[T]:
        """Schedules fn for all items, and yields the results in order.

        Each task runs chunksize calls. The timeout starts when map is called.
        Other options go to the base class, such as buffersize in Python 3.14.
        """
        if chunksize < 1:
            raise ValueError("chunksize must be >= 1.")

        with _stop_on_interrupt(self._dispatcher):
            values = self._map(fn, iterables, timeout, chunksize, options)
        return _interruptible(self._dispatcher, values)

    def _map(
        self,
        fn: Callable[..., T],
        iterables: tuple[Iterable[Any], ...],
        timeout: float | None,
        chunksize: int,
        options: dict[str, Any],
    ) -> Iterator[T]:
        # Pickle fn and repeated arguments just once, unless an iterable (such
        # as a generator) could change them between two items.
        is_passive = are_passive(iterables)
        if is_passive:
            fn = self._pickle_once(fn, is_constant=True)

        rows: Iterator[Any] = zip(*iterables)
        if is_passive and chunksize == 1 and not self._is_submit_replaced():
            rows = rows_of(iterables, self._codec)

        is_plain = chunksize == 1 and not options
        if self._may_group and is_plain and not self._is_submit_replaced():
            deadline = None if timeout is None else time.monotonic() + timeout
            self._codec.settings.refresh()

            sweep = Sweep()
            sweep.unread = self._unread
            sweep.spans.extend(self._submit_rows(sweep, fn, rows, is_passive))
            return sweep.results(deadline)

        options["timeout"] = timeout
        if chunksize == 1:
            return super().map(fn, *_columns(rows, len(iterables)), **options)

        chunks = iter(lambda: list(itertools.islice(rows, chunksize)), [])
        functions = itertools.repeat(fn)
        results = super().map(run_chunk, functions, chunks, **options)
        return (value for chunk in results for value in chunk)


class View(Submitter):
    """Submits calls with its own options, and keeps its executor alive."""

    def __init__(
        self, executor: Submitter, lazy: bool, about: Message
    ) -> None:
        super().__init__(executor._graph, lazy, {**executor._about, **about})
        self._executor = executor


def _is_loaded_once(frozen: object) -> bool:
    """Reports whether all calls of a process get the same callable anyway."""
    return type(frozen) is Definition or is_stateless(frozen)


def _columns(rows: Iterator[Any], count: int) -> list[Iterator[Any]]:
    """Splits rows into one lazy iterator per column; the reverse of zip."""
    copies = itertools.tee(rows, count)
    return [map(operator.itemgetter(i), c) for i, c in enumerate(copies)]


@contextlib.contextmanager
def _stop_on_interrupt(dispatcher: Dispatcher) -> Iterator[None]:
    try:
        yield
    except KeyboardInterrupt as interrupt:
        if is_from_user(interrupt):
            dispatcher.stop()
        raise


def _interruptible(
    dispatcher: Dispatcher, results: Iterator[T]
) -> Iterator[T]:
    with _stop_on_interrupt(dispatcher):
        yield from results


def _is_of_dask_scheduler(fn: object) -> bool:
    return isinstance(fn, types.FunctionType) and fn.__module__ == "dask.local"
