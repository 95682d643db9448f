"""The joblib backend. It supports joblib 1.2 and later."""

from __future__ import annotations

import inspect
import multiprocessing
import os
import threading
from collections.abc import Iterable
from concurrent import futures
from typing import Any, Callable

import joblib
from joblib.parallel import (
    AutoBatchingMixin,
    FallbackToBackend,
    ParallelBackendBase,
    SequentialBackend,
)

from ._errors import BrokenPool
from ._executor import Executor
from ._options import THREAD_VARIABLES
from ._submitter import View
from ._versions import Versions
from ._worker import Call, run_batch, run_initializers

Initializer = Callable[..., object]


def register(options: dict[str, Any]) -> None:
    inspect.signature(Executor).bind(**options)  # reject unknown options early

    class ScagentBackend(Backend):
        shared = SharedExecutors(options)

    joblib.register_parallel_backend("scagent", ScagentBackend)


class BatchExecutor(Executor):
    """An executor whose calls are joblib's batches."""

    _is_like_loky = True


class SharedExecutors:
    """Reuses executors across parallel loops, and replaces broken ones.

    One executor serves the loops without an initializer, and another serves
    the loops with the most recent initializer. An executor with an earlier
    initializer shuts down when the last loop releases it.
    """

    def __init__(self, options: dict[str, Any]) -> None:
        self.slots: int = options.get("slots") or 1
        self._options = options

        self._lock = threading.Lock()  # guards the fields below
        self._plain: Executor | None = None
        self._initialized: Executor | None = None
        self._version = b""  # a hash of the initializer and its arguments

    def plain(self) -> Executor:
        with self._lock:
            if not self._plain or _is_unusable(self._plain):
                self._plain = BatchExecutor(**self._options)
            return self._plain

    def initialized_by(self, call: Call) -> Executor:
        versions = Versions(None, lambda value: value)
        if self._options.get("import_main"):
            versions = self.plain()._codec.versions()

        version = versions.with_globals(call)
        with self._lock:
            executor = self._initialized if version == self._version else None
            if not executor or _is_unusable(executor):
                executor = self._start_with(call)

            self._initialized = executor
            self._version = version
            return executor

    def _start_with(self, call: Call) -> Executor:
        """Starts an executor that runs a loop's initializer, given as call.

        An initializer that was passed to register_joblib runs first.
        """
        options = dict(self._options)
        first = options.pop("initializer", None)
        args = tuple(options.pop("initargs", ()))

        calls = [(first, args, {}), call] if first else [call]
        return BatchExecutor(
            initializer=run_initializers, initargs=[calls], **options
        )


class Job:
    """Wraps a batch's future in the interface that joblib 1.2 expects."""

    def __init__(self, future: futures.Future[Any]) -> None:
        self._future = future

    def succeeded(self) -> bool:
        return (
            not self._future.cancelled() and self._future.exception() is None
        )

    def get(self, timeout: float | None = None) -> Any:
        try:
            self._future.exception(timeout)
        except futures.TimeoutError:
            raise multiprocessing.TimeoutError from None
        return self._future.result()


Callback = Callable[[Job], object]


class Backend(AutoBatchingMixin, ParallelBackendBase):  # type: ignore[misc]
    shared: SharedExecutors

    default_n_jobs = -1
    supports_inner_max_num_threads = True
    supports_retrieve_callback = True
    supports_timeout = True

    def __init__(
        self,
        nesting_level: int | None = None,
        inner_max_num_threads: int | None = None,
        initializer: Initializer | None = None,
        initargs: Iterable[Any] = (),
    ) -> None:
        super().__init__(
            nesting_level=nesting_level,
            inner_max_num_threads=inner_max_num_threads,
        )
        self._defaults = {"initializer": initializer, "initargs": [*initargs]}
        self._open: set[futures.Future[Any]] = set()

    def configure(
        self, n_jobs: int | None = 1, parallel: object = None, **options: Any
    ) -> int:
        if n_jobs == 1:
            sequential = SequentialBackend(nesting_level=self.nesting_level)
            raise FallbackToBackend(sequential)

        self.parallel = parallel
        executor = self._executor_for({**self._defaults, **options})
        self._view = View(executor, False, {"env": self._thread_limits()})
        self._view._unread = None  # joblib raises the first failure
        return _count_jobs(n_jobs, lambda: executor)

    def _executor_for(self, options: dict[str, Any]) -> Executor:
        initializer = options["initializer"]
        if initializer is None:
            return self.shared.plain()
        if not callable(initializer):
            raise TypeError("initializer must be a callable")

        args = tuple(options["initargs"])
        return self.shared.initialized_by((initializer, args, {}))

    def _thread_limits(self) -> dict[str, str]:
        """Returns the variables that limit threads in numerical libraries.

        The rules are loky's, except that the default is the call's slots
        instead of a share of the cores.
        """
        if self.inner_max_num_threads is not None:
            threads = str(self.inner_max_num_threads)
            return dict.fromkeys(THREAD_VARIABLES, threads)

        slots = str(self.shared.slots)
        return {name: os.getenv(name) or slots for name in THREAD_VARIABLES}

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        return _count_jobs(n_jobs, self.shared.plain)

    def submit(self, func: Any, callback: Callback) -> Job:
        level = (self.nesting_level or 0) + 1
        try:
            future = self._view.submit(run_batch, func.items, level)
        except BrokenPool as error:
            # joblib also submits from callbacks, where an error would be lost.
            future = futures.Future()
            future.set_exception(error)

        job = Job(future)
        self._open.add(future)
        future.add_done_callback(self._open.discard)
        future.add_done_callback(lambda _: callback(job))
        return job

    def apply_async(self, func: Any, callback: Callback) -> Job:
        """The name of submit before joblib 1.5."""
        if hasattr(ParallelBackendBase, "supports_retrieve_callback"):
            return self.submit(func, callback)

        # joblib 1.2 submits the next batch from the callback without checking
        # for an error, so call it only after a success.
        return self.submit(func, lambda job: job.succeeded() and callback(job))

    def retrieve_result_callback(self, out: Job) -> Any:
        return out.get()

    def abort_everything(self, ensure_ready: bool = True) -> None:
        self._view._dispatcher.stop(self._open.copy())

    def terminate(self) -> None:
        self.reset_batch_stats()


def _is_unusable(executor: Executor) -> bool:
    """Reports whether the executor is broken or was inherited by a fork."""
    dispatcher = executor._dispatcher
    return bool(dispatcher.broken) or dispatcher._disowned


def _count_jobs(n_jobs: int | None, executor: Callable[[], Executor]) -> int:
    if n_jobs == 0:
        raise ValueError("n_jobs can't be 0. Pass -1 to use all slots.")
    if n_jobs is not None and n_jobs > 0:
        return n_jobs

    # Return at least 2, or joblib would run the calls in this process.
    return max(executor()._max_workers + 1 + (n_jobs or -1), 2)
