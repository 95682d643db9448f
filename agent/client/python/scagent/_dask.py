"""A Dask scheduler that runs a graph's tasks on workers where it can."""

from __future__ import annotations

import os
from collections.abc import Mapping
from concurrent.futures import Future
from typing import Any

import dask
import dask.core

from ._dask_callbacks import observing
from ._dask_cluster import Cluster
from ._dask_plan import Plan
from ._dask_run import Run
from ._dask_survey import LocalPaths, Survey, UnsentPaths
from ._dask_worker import TargetInMemory, run_dask_batch
from ._submitter import View

# By default, Dask shuffles through a local disk under any scheduler but its
# own. That doesn't work across hosts.
SHUFFLE = "dataframe.shuffle.method"
DISK_SHUFFLE_PREFIX = "zpartd-"
BAG_BARRIER_PREFIX = "groupby-barrier-"


def prefer_task_shuffle() -> None:
    if not dask.config.get(SHUFFLE, None):
        dask.config.set({SHUFFLE: "tasks"})


def get(
    pool: Cluster, graph: Any, keys: Any, callbacks: Any = None, **_: object
) -> Any:
    lazy = _view_of(pool, lazy=True)
    lazy._scans = False  # the project is scanned once for the whole graph
    lazy._may_group = pool.submitter._may_group
    pool.submitter._dispatcher.ask_for_scan()
    pool.submitter._codec.settings.refresh()

    tasks = _tasks_of(graph)
    with observing(tasks, callbacks) as observer:
        plan = Plan(_convert(tasks), keys)
        stores = _examine(pool, plan)
        try:
            return Run(lazy, plan, observer).compute()
        except TargetInMemory:
            _store_here(pool, plan, stores)
        return Run(lazy, plan, observer).compute()


def submit_batch(pool: Cluster, function: Any, *args: Any) -> Future[Any]:
    """Submits a batch from Dask's own scheduler, for scheduler=pool."""
    survey = Survey(args, _paths_of(pool))
    _check_path(pool, survey.path)
    if survey.shuffles:
        raise ValueError(
            "This graph uses a disk shuffle, which only works on one host. "
            "Pass scheduler=pool.get or shuffle='tasks'."
        )
    return _view_of(pool, lazy=False).submit(run_dask_batch, function, *args)


def _view_of(pool: Cluster, lazy: bool) -> View:
    # Older versions of Dask choose partitions by hash(), so all processes need
    # the same hash seed.
    own = pool.submitter._about.get("env", {})
    env = {**own, "PYTHONHASHSEED": pool.hash_seed}
    view = View(pool.submitter, lazy, {"env": env})
    view._unread = None  # Dask raises the first failure
    return view


def _tasks_of(graph: Any) -> dict[Any, Any]:
    if not isinstance(graph, Mapping):
        graph = graph.__dask_graph__()
    tasks = dict(graph)

    if any(DISK_SHUFFLE_PREFIX in str(key) for key in tasks):
        raise ValueError(
            "This graph uses a disk shuffle, which only works on one host. "
            f"Call dask.config.set({{{SHUFFLE!r}: 'tasks'}}) before you "
            "build it."
        )
    return _convert(tasks)


def _convert(tasks: dict[Any, Any]) -> dict[Any, Any]:
    """Converts tasks to the objects that Dask uses since version 2024.12.

    These know their dependencies. With an older Dask, it copies the dict.
    """
    return getattr(dask.core, "convert_legacy_graph", dict)(tasks)


def _examine(pool: Cluster, plan: Plan) -> list[Any]:
    """Inspects each task, and returns the keys of those that store arrays.

    It also checks for paths that workers may lack, and moves disk shuffles,
    and stores that use a lock, to the caller.
    """
    paths = _paths_of(pool)
    stores = []
    shuffles = set()

    for key, needed in plan.dependencies.items():
        survey = Survey(plan.tasks[key], paths)
        _check_path(pool, survey.path)

        if survey.stores:
            stores.append(key)
        if survey.stores and survey.locks:
            _store_here(pool, plan, [key])
        if survey.shuffles:
            shuffles.add(key)

        is_barrier = shuffles and BAG_BARRIER_PREFIX in str(key)
        if survey.shuffles or needed & shuffles or is_barrier:
            plan.here.add(key)

    if shuffles:
        pool.submitter._codec.notices.once(
            "shuffle",
            "groupby downloads its data to shuffle it on this host's disk"
            "; hint: to keep the data on the workers, pass shuffle='tasks'",
        )
    return stores


def _paths_of(pool: Cluster) -> LocalPaths | UnsentPaths:
    """Returns a matcher for the local paths that workers may lack."""
    if not pool.project:
        return LocalPaths([os.getcwd()], pool.inputs)
    if pool.lacks_path:
        return LocalPaths(pool.project.paths(), ["."])
    return UnsentPaths(pool.project, pool.emptied)


# A path that workers may lack causes a warning. If no worker can mount the
# project, a graph that contains its absolute path raises ValueError.
def _check_path(pool: Cluster, path: str | None) -> None:
    if path and pool.lacks_path:
        raise ValueError(
            f"This graph uses the path {path}, but no worker can mount the "
            "project there. Add a Linux worker that supports mount namespaces."
        )

    if path:
        remedy = (
            "include it in the project"
            if pool.project
            else "pass project=True"
        )
        pool.submitter._codec.notices.once(
            "path",
            f"results may be wrong, because the graph uses {path}, which "
            "workers may not have"
            f"; hint: unless they share this disk, {remedy}",
        )


def _store_here(pool: Cluster, plan: Plan, stores: list[Any]) -> None:
    """Makes store tasks run in the caller instead of on workers.

    The constants that they depend on move too, since one may be the target.
    """
    pool.submitter._codec.notices.once(
        "store",
        "the last steps of store() run locally, because its target is in "
        "this process"
        "; hint: to run them on the workers, use: "
        "target[...] = array.compute(scheduler=pool.get)",
    )

    left = list(stores)
    while left:
        key = left.pop()
        plan.here.add(key)
        left += [k for k in plan.dependencies[key] if _is_data(plan.tasks[k])]


def _is_data(task: object) -> bool:
    return type(task).__name__ == "Alias" or not dask.core.istask(task)
