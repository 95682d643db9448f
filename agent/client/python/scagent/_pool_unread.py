"""Remembers the exceptions of a Pool that the program has not seen."""

from __future__ import annotations

import threading
import traceback
from concurrent.futures import CancelledError

from ._notices import warn


class Unread:
    """The exceptions to warn about when the pool ends.

    It stores them as text, because a traceback would keep the pool alive.
    """

    def __init__(self) -> None:
        self._lock = threading.RLock()  # a finalizer may re-enter it
        self._failures: dict[object, tuple[str, int]] = {}

    def add(self, key: object, error: BaseException, count: int) -> None:
        """Notes that count calls have failed, the first of them with error."""
        if isinstance(error, CancelledError):
            return

        with self._lock:
            text, earlier = self._failures.get(key) or (_describe(error), 0)
            self._failures[key] = text, earlier + count

    def discard(self, key: object) -> None:
        with self._lock:
            self._failures.pop(key, None)

    def report(self) -> None:
        with self._lock:
            failures = list(self._failures.values())
            self._failures.clear()

        if failures:
            total = sum(count for _, count in failures)
            number = "exception" if total == 1 else "exceptions, the first"
            warn(
                f"the pool ended with {total} unread {number}: "
                f"{failures[0][0]}"
                "; hint: call get() on each result, or pass error_callback="
            )


def _describe(error: BaseException) -> str:
    summary = "".join(traceback.format_exception_only(type(error), error))
    return f"{summary}{error.__cause__ or ''}".strip()
