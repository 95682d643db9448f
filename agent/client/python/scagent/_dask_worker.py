"""Runs the tasks of Dask, and notices a store into a copy of its target."""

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

# A call may also get a whole graph, and compute it with the copied target.
_is_single_task = contextvars.ContextVar("is_single_task", default=False)


class TargetInMemory(ValueError):
    """A write on a worker would not reach the caller's target."""


def run_dask_task(task: Any, values: dict[Any, Any]) -> Any:
    if callable(task) and hasattr(task, "dependencies"):
        return run_dask_batch(task, values)

    import dask.core

    return run_dask_batch(dask.core._execute_task, task, values)


def run_dask_chain(
    steps: list[tuple[Any, Any]], values: dict[Any, Any]
) -> Any:
    """Gives each task the result of the one before, under its key."""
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
    """Stands for one of the STORE_FUNCTIONS on a worker."""
    import dask.array.core

    store = getattr(dask.array.core, name)
    if not _is_single_task.get():
        return store(chunk, target, *args, **kwargs)

    # Zarr changes its objects with each use, so only their kind tells.
    if type(target).__module__.partition(".")[0] == "zarr":
        _reject_if(ZARR_IN_MEMORY.search(_state_of(target)), target)
        return store(chunk, target, *args, **kwargs)

    _reject_if(isinstance(target, sys.modules["numpy"].ndarray), target)

    # A target that only names a file is the same after a write.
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
    except Exception:  # it has an open file
        return b""
