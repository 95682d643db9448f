"""Computes a graph of Dask by lazy calls. Some tasks may run in the caller."""

from __future__ import annotations

import collections
import weakref
from concurrent.futures import Future
from typing import Any

import dask.core
import dask.order

from ._dask_callbacks import Observer
from ._dask_worker import run_dask_task
from ._submitter import Submitter


class Plan:
    """The tasks that some keys need.

    Attributes:
        dependencies: those of each task. A task follows them, depth first.
        here: the tasks that run in the caller.
    """

    def __init__(self, tasks: dict[Any, Any], keys: Any) -> None:
        self.tasks = tasks
        self.keys = keys
        self.wanted = list(dask.core.flatten([keys]))
        self.dependencies: dict[Any, set[Any]] = {}
        self.here: set[Any] = set()

        rank = dask.order.order(tasks)  # it rejects cycles
        stack = sorted(self.wanted, key=rank.get, reverse=True)
        while stack:
            key = stack.pop()
            if key in self.dependencies:
                continue

            needed = set(dask.core.get_dependencies(tasks, key))
            if missing := [k for k in needed if k not in self.dependencies]:
                stack += [key, *sorted(missing, key=rank.get, reverse=True)]
            else:
                self.dependencies[key] = needed

    def order(self) -> list[Any]:
        """Puts a task of the caller after all calls that could run meanwhile.

        Workers have the even stages, and the caller has the odd ones.
        """
        stages: dict[Any, int] = {}
        for key, needed in self.dependencies.items():
            stage = max((stages[k] for k in needed), default=0)
            changes_side = (stage % 2 == 1) != (key in self.here)
            stages[key] = stage + changes_side
        return sorted(stages, key=stages.__getitem__)


class Run:
    def __init__(self, lazy: Submitter, plan: Plan, observer: Observer):
        self._lazy = lazy
        self._plan = plan
        self._observer = observer
        self._futures: dict[Any, Future[Any]] = {}
        self._open: weakref.WeakSet[Future[Any]] = weakref.WeakSet()

        # A result stays only until its last user has run.
        self._users = collections.Counter(plan.wanted)
        for needed in plan.dependencies.values():
            self._users.update(needed)

    def compute(self) -> Any:
        self._observer.begin(self._plan.dependencies)
        try:
            for key in self._plan.order():
                self._start(key)
            return self._gather(self._plan.keys)
        except KeyboardInterrupt:
            self._lazy._dispatcher.interrupt(set(self._open))
            raise
        finally:
            self._futures.clear()
            for future in list(self._open):
                future.cancel()

    def _start(self, key: Any) -> None:
        task = self._plan.tasks[key]
        needed = self._plan.dependencies[key]

        future: Future[Any]
        if key in self._plan.here:
            values = {k: self._result(k) for k in needed}
            future = Future()
            future.set_result(run_dask_task(task, values))
            self._lazy._dispatcher.ask_for_scan()
        else:
            values = {k: self._argument(k) for k in needed}
            future = self._lazy.submit(run_dask_task, task, values)
            self._open.add(future)

        self._futures[key] = future
        self._observer.watch(key, future)

        for dependency in needed:
            self._users[dependency] -= 1
            if not self._users[dependency]:
                del self._futures[dependency]

    def _argument(self, key: Any) -> Any:
        future = self._futures[key]
        return future.result() if key in self._plan.here else future

    def _result(self, key: Any) -> Any:
        self._observer.wait_for(key)
        return self._futures[key].result()

    def _gather(self, keys: Any) -> Any:
        if isinstance(keys, list):
            return tuple(map(self._gather, keys))
        return self._result(keys)
