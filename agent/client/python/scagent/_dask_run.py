"""Computes a Dask graph with lazy calls, whose results stay on workers.

Some tasks may run in the caller instead; see Plan.here.
"""

from __future__ import annotations

import weakref
from concurrent.futures import Future
from typing import Any

from ._dask_callbacks import Observer
from ._dask_plan import Chain, Plan
from ._dask_worker import run_dask_chain, run_dask_task
from ._submitter import Submitter


class Run:
    def __init__(self, lazy: Submitter, plan: Plan, observer: Observer):
        self._lazy = lazy
        self._plan = plan
        self._observer = observer
        self._futures: dict[Any, Future[Any]] = {}
        self._open: weakref.WeakSet[Future[Any]] = weakref.WeakSet()

        # Count each result's remaining users, to release it after the last.
        self._users = plan.users()

        # Callbacks, retries and time limits apply to single tasks, so they
        # rule out joining tasks into one call.
        self._may_join = lazy._may_group and not observer.has_callbacks()

        # With a project, a joined call that failed would also lose the files
        # that its earlier tasks wrote.
        if lazy._codec.modules.project:
            self._may_join = False

        # A result with a single user may stay in its worker process until that
        # user takes it, unless a retry or a callback could need it too.
        self._may_keep = lazy._may_group and not observer.needs_results

    def compute(self) -> Any:
        window = self._lazy._dispatcher.window
        window.graphs.add(self)
        try:
            self._observer.begin(self._plan.dependencies)
            for chain in self._plan.chains(self._may_join, window.workers()):
                self._start(chain)
            return self._gather(self._plan.keys)
        except KeyboardInterrupt:
            self._lazy._dispatcher.interrupt(set(self._open))
            raise
        finally:
            window.graphs.remove(self)
            self._futures.clear()
            for future in list(self._open):
                future.cancel()

    def _start(self, chain: Chain) -> None:
        key = chain.keys[-1]
        if key in self._plan.here:
            self._futures[key] = self._run_here(key)
        else:
            self._futures[key] = self._send(chain)
        self._observer.watch(key, self._futures[key])

        for dependency in chain.needed:
            self._users[dependency] -= 1
            if not self._users[dependency]:
                del self._futures[dependency]

    def _run_here(self, key: Any) -> Future[Any]:
        values = {k: self._result(k) for k in self._plan.dependencies[key]}

        future: Future[Any] = Future()
        future.set_result(run_dask_task(self._plan.tasks[key], values))
        self._lazy._dispatcher.ask_for_scan()
        return future

    def _send(self, chain: Chain) -> Future[Any]:
        steps = [(key, self._plan.tasks[key]) for key in chain.keys]
        values = {key: self._argument(key) for key in chain.needed}

        lazy = self._lazy._with_hints(
            single_use=self._may_keep and chain.only_user is not None,
            siblings=chain.siblings,
        )
        future = lazy.submit(run_dask_chain, steps, values)
        self._open.add(future)
        return future

    def _argument(self, key: Any) -> Any:
        future = self._futures[key]
        return future.result() if key in self._plan.here else future

    def _result(self, key: Any) -> Any:
        self._observer.wait_for(key)
        return self._futures[key].result()

    def _gather(self, keys: Any) -> Any:
        if isinstance(keys, list):
            # Don't use map(): it would mistake a StopIteration raised by a
            # task for the end of the results.
            return tuple([self._gather(key) for key in keys])
        return self._result(keys)
