"""Runs the tasks of Dask, and notices a store into a copy of its target."""

from __future__ import annotations

import contextvars
import sys
import types
from typing import Any, Callable

import cloudpickle

STORE_MODULE = "dask.array.core"
STORE_FUNCTIONS = "store_chunk", "load_store_chunk"

# A call may also get a whole graph, and compute it with the copied target.
_is_single_task = contextvars.ContextVar("is_single_task", default=False)


class TargetInMemory(ValueError):
    """A write on a worker would not reach the caller's target."""


def run_dask_task(task: Any, values: dict[Any, Any]) -> Any:
    if callable(task) and hasattr(task, "dependencies"):
        return run_dask_batch(task, values)

    import dask.core

    return run_dask_batch(dask.core._execute_task, task, values)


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

    # A target that only names a file is the same after a write.
    if not isinstance(target, sys.modules["numpy"].ndarray):
        before = _state_of(target)
        result = store(chunk, target, *args, **kwargs)
        if _state_of(target) == before:
            return result

    raise TargetInMemory(
        f"store would fill a copy of the {type(target).__name__}; "
        "use scheduler=pool.get"
    )


def _state_of(target: object) -> object:
    try:
        return cloudpickle.dumps(target)
    except Exception:  # it has an open file
        return None
