"""Keeps the failures that the program hasn't read from passing unnoticed.

A loss is a failure that scagent caused, such as a conflict. An unread loss is
raised by the with block, or else fails the script. A call's own exception only
causes a warning, and only in a Pool.
"""

from __future__ import annotations

import gc
import os
import sys
import traceback
import weakref
from concurrent.futures import CancelledError
from typing import NamedTuple

from ._errors import BrokenPool, is_loss
from ._notices import inform, warn


class Failure(NamedTuple):
    unread: Unread
    text: str  # a traceback would keep the pool alive
    calls: int = 0
    loss: BaseException | None = None


_failures: dict[weakref.ref[Readable], Failure] = {}

if sys.platform != "win32":
    os.register_at_fork(after_in_child=_failures.clear)


class Readable:
    """A future, a map or a pool's result. One read covers all its failures."""

    unread: Unread | None = None  # None if other code reports its failures
    _is_read = False

    def note_failure(self, error: BaseException) -> None:
        if not self.unread or isinstance(error, CancelledError):
            return

        key = weakref.ref(self)
        first = _failures.get(key) or Failure(self.unread, _describe(error))
        loss = first.loss or (error if is_loss(error) else None)
        _failures[key] = first._replace(calls=first.calls + 1, loss=loss)
        if self._is_read:  # checked last, as another thread may be reading
            self.mark_read()

    def mark_read(self, error: BaseException | None = None) -> None:
        self._is_read = True
        _failures.pop(weakref.ref(self), None)
        if self.unread and isinstance(error, BrokenPool):
            self.unread.is_known_broken = True

    def give_up(self) -> None:
        """Treats a cancellation in reaction to an exception as a read.

        That is how a map that has raised drops its other calls.
        """
        if isinstance(error := sys.exc_info()[1], Exception):
            self.mark_read(error)


class Unread:
    """Reports the unread failures of one executor or pool."""

    is_known_broken = False  # one BrokenPool stands for all pending calls

    def end_block(self, in_flight: object) -> None:
        """Raises the first unread loss, unless an exception is in flight."""
        if in_flight is not None and not is_loss(in_flight):
            return

        losses = [_failures.pop(key).loss for key in _losses(self)]
        if losses and losses[0] and not in_flight:
            inform("hint: to handle this error, read the results in the block")
            raise losses[0]

    def warn(self, is_exiting: bool = False) -> None:
        """Warns about the exceptions that the program can no longer read."""
        if _failures and not is_exiting:
            gc.collect()  # a dropped result may be part of a cycle

        lost = [
            failure
            for key, failure in _failures.copy().items()
            if failure.unread is self and not failure.loss
            if is_exiting or key() is None
            if _failures.pop(key, None) is not None
        ]
        if total := sum(failure.calls for failure in lost):
            number = "exception" if total == 1 else "exceptions, the first"
            warn(
                f"the pool ended with {total} unread {number}: {lost[0].text}"
                "; hint: call get() on each result, or pass error_callback="
            )


def report_at_exit() -> bool:
    """Logs all unread failures, and reports whether any is a loss."""
    for failure in _failures.copy().values():
        failure.unread.warn(is_exiting=True)

    if keys := _losses(None):
        loss = _failures[keys[0]].loss
        inform(f"error: the script never read a call's failure: {loss}")
    return bool(keys)


def _losses(only: Unread | None) -> list[weakref.ref[Readable]]:
    return [
        key
        for key, (unread, _, _, loss) in _failures.copy().items()
        if loss and only in (None, unread)
        if not (unread.is_known_broken and isinstance(loss, BrokenPool))
    ]


def _describe(error: BaseException) -> str:
    summary = "".join(traceback.format_exception_only(type(error), error))
    return f"{summary}{error.__cause__ or ''}".strip()
