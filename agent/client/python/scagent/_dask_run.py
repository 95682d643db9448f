"""Computes a graph of Dask by lazy calls. Some tasks may run in the caller."""

from __future__ import annotations

import collections
import weakref
from concurrent.futures import Future
from typing import Any, NamedTuple

import dask.core
import dask.order

from ._dask_callbacks import Observer
from ._dask_worker import run_dask_chain, run_dask_task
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

    def users(self) -> collections.Counter[Any]:
        """Counts how often each result is needed."""
        users = collections.Counter(self.wanted)
        for needed in self.dependencies.values():
            users.update(needed)
        return users

    def links(self) -> set[Any]:
        """Returns the tasks whose only user needs nothing else."""
        users = self.users()
        return {
            dependency
            for key, needed in self.dependencies.items()
            if len(needed) == 1 and key not in self.here
            for dependency in needed
            if users[dependency] == 1 and dependency not in self.here
        }


class Chain(NamedTuple):
    """Tasks with their keys, and the values that the first one needs."""

    steps: list[tuple[Any, Any]]
    values: dict[Any, Any]


class Run:
    def __init__(self, lazy: Submitter, plan: Plan, observer: Observer):
        self._lazy = lazy
        self._plan = plan
        self._observer = observer
        self._futures: dict[Any, Future[Any]] = {}
        self._open: weakref.WeakSet[Future[Any]] = weakref.WeakSet()

        # A result stays only until its last user has run.
        self._users = plan.users()

        # A linear chain is one call. Callbacks and limits need single tasks.
        may_join = lazy._may_group and not observer.has_callbacks()
        self._links = plan.links() if may_join else set()
        self._chains: dict[Any, Chain] = {}  # unsent, by their last task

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
            self._chains.clear()
            for future in list(self._open):
                future.cancel()

    def _start(self, key: Any) -> None:
        needed = self._plan.dependencies[key]

        if key in self._plan.here:
            self._keep(key, self._run_here(key))
        elif key in self._links:
            self._chains[key] = self._chain_to(key)
        else:
            self._keep(key, self._send(self._chain_to(key)))

        for dependency in needed - self._links:
            self._users[dependency] -= 1
            if not self._users[dependency]:
                del self._futures[dependency]

    def _keep(self, key: Any, future: Future[Any]) -> None:
        self._futures[key] = future
        self._observer.watch(key, future)

    def _run_here(self, key: Any) -> Future[Any]:
        values = {k: self._result(k) for k in self._plan.dependencies[key]}

        future: Future[Any] = Future()
        future.set_result(run_dask_task(self._plan.tasks[key], values))
        self._lazy._dispatcher.ask_for_scan()
        return future

    def _chain_to(self, key: Any) -> Chain:
        needed = self._plan.dependencies[key]
        if links := needed & self._links:
            chain = self._chains.pop(links.pop())
        else:
            chain = Chain([], {k: self._argument(k) for k in needed})

        chain.steps.append((key, self._plan.tasks[key]))
        return chain

    def _send(self, chain: Chain) -> Future[Any]:
        future = self._lazy.submit(run_dask_chain, chain.steps, chain.values)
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
            return tuple(map(self._gather, keys))
        return self._result(keys)
