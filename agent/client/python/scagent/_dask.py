"""Runs a graph of Dask as lazy calls."""

from __future__ import annotations

import weakref
from collections.abc import Mapping
from concurrent.futures import Executor, Future
from typing import Any

import dask
import dask.core
import dask.order

from ._worker import run_dask_task

# The default for all schedulers but Dask's own shuffles through a local disk.
SHUFFLE = "dataframe.shuffle.method"
DISK_SHUFFLE_PREFIX = "zpartd-"


def prefer_task_shuffle() -> None:
    if not dask.config.get(SHUFFLE, None):
        dask.config.set({SHUFFLE: "tasks"})


def get(lazy: Executor, graph: Any, keys: Any, **_: object) -> Any:
    tasks = _tasks_of(graph)
    wanted = list(dask.core.flatten([keys]))
    futures = _submit(lazy, tasks, wanted)

    # The other results stay only until their last user has run.
    remaining = weakref.WeakSet(futures.values())
    futures = {key: futures[key] for key in wanted}

    try:
        return _gather(futures, keys)
    finally:
        for future in list(remaining):
            future.cancel()


def _tasks_of(graph: Any) -> dict[Any, Any]:
    if not isinstance(graph, Mapping):
        graph = graph.__dask_graph__()
    tasks = dict(graph)

    if any(DISK_SHUFFLE_PREFIX in str(key) for key in tasks):
        raise ValueError(
            "the graph shuffles through the disk of one host; "
            f"build it after dask.config.set({{{SHUFFLE!r}: 'tasks'}})"
        )

    # Since 2024.12, tasks are objects that know their dependencies.
    convert = getattr(dask.core, "convert_legacy_graph", dict)
    return convert(tasks)


def _submit(
    lazy: Executor, tasks: dict[Any, Any], wanted: list[Any]
) -> dict[Any, Future[Any]]:
    """Submits the tasks that the wanted ones need, depth first."""
    rank = dask.order.order(tasks)  # it rejects cycles
    futures: dict[Any, Future[Any]] = {}

    stack = sorted(wanted, key=rank.get, reverse=True)
    while stack:
        key = stack.pop()
        if key in futures:
            continue

        needed = dask.core.get_dependencies(tasks, key)
        if missing := [k for k in needed if k not in futures]:
            stack += [key, *sorted(missing, key=rank.get, reverse=True)]
            continue

        values = {k: futures[k] for k in needed}
        futures[key] = lazy.submit(run_dask_task, tasks[key], values)
    return futures


def _gather(futures: dict[Any, Future[Any]], keys: Any) -> Any:
    if isinstance(keys, list):
        return tuple(_gather(futures, key) for key in keys)
    return futures[keys].result()
