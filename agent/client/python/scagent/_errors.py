"""The exceptions of the package."""

from concurrent.futures.process import BrokenProcessPool


class BrokenPool(BrokenProcessPool):
    """The executor cannot make calls, for example because its agent died."""

    __module__ = "scagent"


class TaskError(RuntimeError):
    """A call neither returned nor raised. The executor stays usable.

    reason is a code, such as "timeout", "cancelled" or "lost". worker is the
    name of the worker, or empty if the call did not reach one.
    """

    __module__ = "scagent"

    def __init__(self, message: str, reason: str = "", worker: str = ""):
        super().__init__(message)
        self.reason = reason
        self.worker = worker


class RemoteTraceback(Exception):
    """The cause of each exception from a worker: its traceback, as text."""
