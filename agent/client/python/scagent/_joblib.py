"""The backend for joblib, from its version 1.2 on."""

from __future__ import annotations

import inspect
import multiprocessing
import threading
from concurrent import futures
from typing import Any, Callable

import joblib
from joblib.parallel import AutoBatchingMixin, ParallelBackendBase

from ._errors import BrokenPool
from ._executor import Executor
from ._worker import run_batch


def register(options: dict[str, Any]) -> None:
    inspect.signature(Executor).bind(**options)  # rejects unknown options now

    class ScagentBackend(Backend):
        shared = SharedExecutor(options)

    joblib.register_parallel_backend("scagent", ScagentBackend)


class SharedExecutor:
    """Keeps processes warm between loops, and replaces a broken executor."""

    def __init__(self, options: dict[str, Any]) -> None:
        self._options = options
        self._lock = threading.Lock()
        self._executor: Executor | None = None

    def get(self) -> Executor:
        with self._lock:
            if not self._executor or self._executor._dispatcher.broken:
                self._executor = Executor(**self._options)
            return self._executor


class Job:
    """A batch, with the method by which joblib 1.2 awaits it."""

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
    shared: SharedExecutor

    default_n_jobs = -1
    supports_retrieve_callback = True
    supports_timeout = True

    def __init__(self, nesting_level: int | None = None) -> None:
        super().__init__(nesting_level=nesting_level)
        self._open: set[futures.Future[Any]] = set()

    def configure(
        self, n_jobs: int | None = 1, parallel: object = None, **_: object
    ) -> int:
        self.parallel = parallel
        self._executor = self.shared.get()
        return self.effective_n_jobs(n_jobs)

    def effective_n_jobs(self, n_jobs: int | None) -> int:
        if n_jobs == 0:
            raise ValueError("n_jobs is 0; use -1 for all slots")
        if n_jobs is not None and n_jobs > 0:
            return n_jobs

        # With 1, joblib would make the calls in this process.
        return max(self.shared.get()._max_workers + 1 + (n_jobs or -1), 2)

    def submit(self, func: Any, callback: Callback) -> Job:
        try:
            future = self._executor.submit(run_batch, func.items)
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

        # joblib 1.2 submits the next batch in each callback, without a check.
        return self.submit(func, lambda job: job.succeeded() and callback(job))

    def retrieve_result_callback(self, out: Job) -> Any:
        return out.get()

    def abort_everything(self, ensure_ready: bool = True) -> None:
        self._executor._dispatcher.stop(self._open.copy())

    def terminate(self) -> None:
        self.reset_batch_stats()
