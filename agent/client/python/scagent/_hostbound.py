"""Explains errors from multiprocessing objects that only work on one host.

Manager proxies and SharedMemory can be pickled, and may even work, as they do
with local=True. So the explanation is added only if they fail on a worker.
"""

from __future__ import annotations

import sys
import traceback
from typing import Any, Callable

SHARED_MEMORY = "multiprocessing.shared_memory"


def cannot_share(kind: str) -> str:
    return (
        f"Hosts can't share a multiprocessing {kind}. "
        "Return results from the calls instead."
    )


def is_host_bound(obj: object) -> bool:
    managers = sys.modules.get("multiprocessing.managers")
    is_proxy = issubclass(type(obj), getattr(managers, "BaseProxy", ()))
    return is_proxy or type(obj).__module__ == SHARED_MEMORY


def reduce(obj: Any) -> tuple[Any, ...]:
    rebuild, args, *rest = obj.__reduce__()
    return (attach, (type(obj).__name__, rebuild, args), *rest)


def attach(kind: str, rebuild: Callable[..., Any], args: Any) -> Any:
    try:
        return rebuild(*args)
    except Exception as error:
        raise RuntimeError(cannot_share(kind)) from error


def explain_missing_memory(error: BaseException) -> None:
    """Rewords the error from opening a SharedMemory that isn't on this host.

    This covers calls that get only its name, which pickling can't detect.
    """
    if not isinstance(error, (FileNotFoundError, PermissionError)):
        return

    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    if frames and frames[-1].f_globals.get("__name__") == SHARED_MEMORY:
        error.strerror = cannot_share("SharedMemory")
        error.args = error.errno, error.strerror
