"""Makes a call's copy of a writable numpy.memmap read-only.

A write to the copy would never reach the caller's file, so it must fail.
"""

from __future__ import annotations

import sys
from typing import Any, Callable

HINT = (
    "Calls get a read-only copy of a memmap, because their writes wouldn't "
    "reach its file. Return the values instead, or call copy() first."
)

_has_loaded = False


def writes_to_file(obj: Any) -> bool:
    """Reports whether obj is a memmap or a view that writes to its file."""
    numpy: Any = sys.modules.get("numpy")
    ndarray: Any = getattr(numpy, "ndarray", ())
    if not issubclass(type(obj), ndarray) or not obj.flags.writeable:
        return False

    while isinstance(obj, ndarray):
        if isinstance(obj, numpy.memmap) and obj.mode in ("r+", "w+"):
            return True
        obj = obj.base
    return False


def reduce(array: Any) -> tuple[Any, ...]:
    return load, array.__reduce_ex__(5)[:3]


def load(make: Callable[..., Any], args: Any, state: object = None) -> Any:
    global _has_loaded
    _has_loaded = True

    array = make(*args)
    if state is not None:
        array.__setstate__(state)
    array.flags.writeable = False
    return array


def explain_refused_write(error: BaseException) -> None:
    """Adds the remedy to NumPy's error, which has no type of its own."""
    if _has_loaded and type(error) is ValueError:
        if "read-only" in str(error) and HINT not in str(error):
            error.args = (f"{error}. {HINT}",)
