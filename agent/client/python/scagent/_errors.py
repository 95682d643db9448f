"""The exceptions of the package."""

from concurrent.futures.process import BrokenProcessPool


class BrokenPool(BrokenProcessPool):
    """The executor cannot make calls, for example because its agent died."""

    __module__ = "scagent"


class TaskError(RuntimeError):
    """A call ended without a value or an exception, as after a timeout.

    The executor stays usable. reason is a code, such as "timeout", "cancelled"
    or "lost". worker is the worker's name, or empty if the call reached none.
    """

    __module__ = "scagent"

    def __init__(self, message: str, reason: str = "", worker: str = ""):
        super().__init__(message)
        self.reason = reason
        self.worker = worker


class RemoteTraceback(Exception):
    """A worker's traceback as text, set as its exception's __cause__."""


def is_loss(error: object) -> bool:
    """Reports whether scagent caused a failure that nobody asked for."""
    if isinstance(error, TaskError) and not error.__cause__:  # not the call's
        return error.reason not in ("cancelled", "timeout")
    return isinstance(error, BrokenPool)
