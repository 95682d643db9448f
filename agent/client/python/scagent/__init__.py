"""Runs Python functions on the hosts of a scagent pool.

    with scagent.Executor() as pool:
        squares = list(pool.map(lambda x: x * x, range(100)))

In the calling process (the caller), _executor serializes each call with
_pickling, _segments and _modules. _dispatch queues the call for _bridge, which
runs the scagent binary as a child process.

On a worker, _scagent_entry makes the caller's modules importable, and _worker
runs the call. _state keeps globals and classes between calls, and _settings
applies the script's library settings. _replay makes the script's changes to
other modules, which _replay_plan finds. _records sends log records back to
_log in the caller.

_pool implements the interface of multiprocessing.Pool on top of an executor.
"""

import importlib
from typing import TYPE_CHECKING, Any

__all__ = [
    "BrokenPool",
    "Executor",
    "Job",
    "Pool",
    "TaskError",
    "register_joblib",
]

if TYPE_CHECKING:
    from ._errors import BrokenPool, TaskError
    from ._executor import Executor
    from ._job import Job
    from ._pool import Pool
else:
    # These names are imported lazily, because every worker process imports
    # this package and needs none of them.
    def __getattr__(name):
        if name not in __all__:
            raise AttributeError(f"module 'scagent' has no attribute {name!r}")

        modules = {"Executor": "._executor", "Job": "._job", "Pool": "._pool"}
        module = modules.get(name, "._errors")
        return getattr(importlib.import_module(module, __name__), name)

    def __dir__():
        return __all__


def register_joblib(**options: Any) -> None:
    """Adds the backend "scagent" to joblib.

    The options are those of Executor. All parallel loops share one executor,
    which starts with the first loop.
    """
    from ._joblib import register

    register(options)
