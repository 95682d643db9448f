"""Reports a graph's progress to Dask callbacks, such as ProgressBar."""

from __future__ import annotations

import contextlib
import queue
from collections.abc import Iterator
from concurrent.futures import Future
from typing import Any

import dask.callbacks
import dask.core

# A callback is a tuple of these hooks. Each may be None.
START, START_STATE, PRETASK, POSTTASK, FINISH = range(5)

# These POSTTASK hooks never read the result, so it can stay on its worker.
IGNORE_RESULTS = "Profiler._posttask", "TqdmCallback._posttask"


class Observer:
    """Calls the hooks in the thread that waits for the graph.

    A task counts as running as soon as its dependencies have finished.
    """

    def __init__(self, callbacks: list[Any], tasks: dict[Any, Any]) -> None:
        self.state: dict[str, Any] = {}
        self._callbacks = callbacks
        self._tasks = tasks

        names = [getattr(h, "__qualname__", "") for h in self._hooks(POSTTASK)]
        self.needs_results = any(name not in IGNORE_RESULTS for name in names)

    def has_callbacks(self) -> bool:
        return bool(self._callbacks)

    def _hooks(self, kind: int) -> list[Any]:
        return [hooks[kind] for hooks in self._callbacks if hooks[kind]]

    def notify(self, kind: int, *args: object) -> None:
        for hook in self._hooks(kind):
            hook(*args)

    def begin(self, dependencies: dict[Any, set[Any]]) -> None:
        """Initializes or resets the state that the callbacks see."""
        self._ended: queue.SimpleQueue[tuple[Any, Future[Any] | None]]
        self._ended = queue.SimpleQueue()
        if not self._callbacks:
            return

        # Dask does not count constants as tasks.
        data = {k for k, deps in dependencies.items() if not deps}
        data = {k for k in data if not dask.core.istask(self._tasks[k])}
        needs = {k: d - data for k, d in dependencies.items() if k not in data}

        self.state.update(
            dependencies=dependencies,
            dependents=dask.core.reverse_dict(dependencies),
            waiting={key: deps for key, deps in needs.items() if deps},
            waiting_data={},
            cache={},
            ready=[key for key, deps in needs.items() if not deps],
            running=set(),
            finished=set(),
            released=set(),
        )
        self.notify(START_STATE, self._tasks, self.state)
        self._start_ready()

    def _start_ready(self) -> None:
        while self.state["ready"]:
            key = self.state["ready"].pop()
            self.state["running"].add(key)
            self.notify(PRETASK, key, self._tasks, self.state)

    def _is_open(self, key: Any) -> bool:
        if not self._callbacks:
            return False
        return key in self.state["waiting"] or key in self.state["running"]

    def watch(self, key: Any, future: Future[Any]) -> None:
        """Tracks a task's future. Watch its dependencies first."""
        ended = self._ended

        def report(done: Future[Any]) -> None:
            has_failed = done.cancelled() or done.exception() is not None
            is_needed = has_failed or self.needs_results
            ended.put((key, done if is_needed else None))

        if self._is_open(key):
            future.add_done_callback(report)
        while not ended.empty():
            self._finish(*ended.get())

    def wait_for(self, key: Any) -> None:
        while self._is_open(key):
            self._finish(*self._ended.get())

    def _finish(self, key: Any, future: Future[Any] | None) -> None:
        result = future.result() if future else None

        state = self.state
        state["running"].remove(key)
        state["finished"].add(key)
        for dependent in state["dependents"][key]:
            state["waiting"][dependent].remove(key)
            if not state["waiting"][dependent]:
                del state["waiting"][dependent]
                state["ready"].append(dependent)

        self.notify(POSTTASK, key, result, self._tasks, state, 0)
        self._start_ready()


@contextlib.contextmanager
def observing(tasks: dict[Any, Any], callbacks: Any) -> Iterator[Observer]:
    """Yields an Observer, and calls the START and FINISH hooks around it.

    Without callbacks, it uses Dask's active ones. The hooks may modify tasks.
    """
    with dask.callbacks.local_callbacks(callbacks) as active:
        observer = Observer(list(active), tasks)
        observer.notify(START, tasks)

        has_failed = True
        try:
            yield observer
            has_failed = False
        finally:
            observer.notify(FINISH, tasks, observer.state, has_failed)
