"""Runs Python functions on the hosts of a scagent pool.

    with scagent.Executor() as pool:
        squares = list(pool.map(lambda x: x * x, range(100)))

On the caller, _executor turns a call into bytes with _pickling, _segments and
_modules. _dispatch queues it for _bridge, which runs the scagent program. On
a worker, _scagent_entry installs the caller's modules, and _worker makes the
call with the state in _state and the _settings of the script. _records takes
its log back to _log. _pool puts the methods of multiprocessing.Pool on an
executor.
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
    # Each worker process imports this package, and needs none of these names.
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
