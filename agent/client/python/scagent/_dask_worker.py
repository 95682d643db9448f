"""Runs Dask tasks, and detects a store() into a copy of its target."""

from __future__ import annotations

import contextvars
import re
import sys
import types
from typing import Any, Callable

import cloudpickle

STORE_MODULE = "dask.array.core"
STORE_FUNCTIONS = "store_chunk", "load_store_chunk"
ZARR_IN_MEMORY = re.compile(rb"MemoryStore|KVStore|MemoryFileSystem")

# True while a single task runs. Otherwise, a call may have received a whole
# graph to compute, and then storing into its copy of the target is correct.
_is_single_task = contextvars.ContextVar("is_single_task", default=False)


class TargetInMemory(ValueError):
    """The target of store() is in memory, so a worker's writes are lost."""


def run_dask_task(task: Any, values: dict[Any, Any]) -> Any:
    if callable(task) and hasattr(task, "dependencies"):
        return run_dask_batch(task, values)

    import dask.core

    return run_dask_batch(dask.core._execute_task, task, values)


def run_dask_chain(
    steps: list[tuple[Any, Any]], values: dict[Any, Any]
) -> Any:
    """Runs tasks in order, passing each result to the next under its key."""
    for key, task in steps:
        values = {key: run_dask_task(task, values)}
    return values[key]


def run_dask_batch(function: Callable[..., Any], *args: Any) -> Any:
    token = _is_single_task.set(True)
    try:
        return function(*args)
    finally:
        _is_single_task.reset(token)


def is_store(value: Any) -> bool:
    if not issubclass(type(value), types.FunctionType):
        return False

    is_of_dask = value.__module__ == STORE_MODULE
    return is_of_dask and value.__name__ in STORE_FUNCTIONS


def checked_store(
    name: str, chunk: object, target: object, *args: Any, **kwargs: Any
) -> Any:
    """Replaces one of STORE_FUNCTIONS on a worker, to check its target.

    Raises TargetInMemory if the write would only change the worker's copy.
    """
    import dask.array.core

    store = getattr(dask.array.core, name)
    if not _is_single_task.get():
        return store(chunk, target, *args, **kwargs)

    # Zarr objects change on every use, so comparing pickles won't work. Look
    # for the name of an in-memory store instead.
    if type(target).__module__.partition(".")[0] == "zarr":
        _reject_if(ZARR_IN_MEMORY.search(_state_of(target)), target)
        return store(chunk, target, *args, **kwargs)

    _reject_if(isinstance(target, sys.modules["numpy"].ndarray), target)

    # If the target only refers to a file, a write doesn't change its pickle.
    before = _state_of(target)
    result = store(chunk, target, *args, **kwargs)
    _reject_if(_state_of(target) not in (before, b""), target)
    return result


def _reject_if(is_in_memory: object, target: object) -> None:
    if is_in_memory:
        raise TargetInMemory(
            "store() would write to a worker's copy of your "
            f"{type(target).__name__}. Pass scheduler=pool.get instead."
        )


def _state_of(target: object) -> bytes:
    try:
        return bytes(cloudpickle.dumps(target))
    except Exception:  # it holds an open file
        return b""
