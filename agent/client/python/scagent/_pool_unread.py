"""Remembers the exceptions of a Pool that the program has not seen."""

from __future__ import annotations

import gc
import os
import sys
import threading
import traceback
import weakref
from concurrent.futures import CancelledError
from typing import NamedTuple

from ._notices import warn


class Failure(NamedTuple):
    text: str  # a traceback would keep the pool alive
    calls: int
    result: weakref.ref[object]  # from which the program can read it


class Unread:
    """The exceptions to warn about, once the program can't read them.

    The pool and its results refer to it, so it outlives all of them.
    """

    def __init__(self) -> None:
        self._lock = threading.RLock()  # a finalizer may re-enter it
        self._failures: dict[object, Failure] = {}

        _live.add(self)
        weakref.finalize(self, _report, self._failures).atexit = False

    def add(
        self, result: object, key: object, error: BaseException, count: int
    ) -> None:
        """Notes that count calls have failed, the first of them with error."""
        if isinstance(error, CancelledError):
            return

        with self._lock:
            first = self._failures.get(key)
            first = first or Failure(_describe(error), 0, weakref.ref(result))
            self._failures[key] = first._replace(calls=first.calls + count)

    def discard(self, key: object) -> None:
        with self._lock:
            self._failures.pop(key, None)

    def report(self, is_exiting: bool = False) -> None:
        """Warns about the exceptions that the program can no longer read."""
        if self._failures and not is_exiting:
            gc.collect()  # a dropped result may be part of a cycle

        with self._lock:
            lost = {
                key: self._failures.pop(key)
                for key, failure in list(self._failures.items())
                if is_exiting or failure.result() is None
            }
        _report(lost)


_live: weakref.WeakSet[Unread] = weakref.WeakSet()

if sys.platform != "win32":
    os.register_at_fork(after_in_child=_live.clear)


def report_at_exit() -> None:
    for unread in list(_live):
        unread.report(is_exiting=True)


def _report(failures: dict[object, Failure]) -> None:
    if not failures:
        return

    total = sum(failure.calls for failure in failures.values())
    number = "exception" if total == 1 else "exceptions, the first"
    warn(
        f"the pool ended with {total} unread {number}: "
        f"{next(iter(failures.values())).text}"
        "; hint: call get() on each result, or pass error_callback="
    )


def _describe(error: BaseException) -> str:
    summary = "".join(traceback.format_exception_only(type(error), error))
    return f"{summary}{error.__cause__ or ''}".strip()
