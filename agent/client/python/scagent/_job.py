"""Submits the jobs of Executor.detach, and reads their results later."""

from __future__ import annotations

import collections
import numbers
import os
import re
import reprlib
import subprocess
import threading
import weakref
from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from typing import Any

from ._answers import settle
from ._bridge import Bridge, Message, find_program
from ._calls import Call
from ._dispatch import Dispatcher
from ._errors import BrokenPool, TaskError
from ._options import flags_of
from ._pickling import Decoder, Pickled
from ._spool import File, Spool
from ._worker import call_args

# The prefix of each line that a failed scagent command prints.
_PREFIX = re.compile(r"^scagent: (error: )?", re.MULTILINE)


class _HandOver(Call):
    def receive(self, answer: Message) -> None:
        if error := answer.get("error"):
            self.set_exception(TaskError(error["message"], error["reason"]))
        else:
            self.set_result(answer["job"])


class _Brief(reprlib.Repr):
    """A repr that avoids the user's __repr__, which may be slow or fail."""

    def repr_instance(self, x: Any, level: int) -> str:
        if x is None or isinstance(x, (numbers.Number, os.PathLike)):
            return str(x)
        return f"<{type(x).__name__}>"


def label_of(function: str, args: Iterable[Any]) -> str:
    """Returns the label that `scagent status` shows for a call."""
    try:
        return f"{function}({', '.join(map(_Brief().repr, args))})"
    except Exception:  # for example, an int with too many digits
        return function


def hand_over(
    dispatcher: Dispatcher,
    about: Message,
    inputs: dict[str, File],
    calls: list[tuple[str, Pickled]],
) -> str:
    """Submits the calls as a detached job, and returns the job's id.

    It returns once the agent or the keepers have accepted the job.
    """
    if dispatcher.is_receiving_thread():
        raise RuntimeError("Can't call detach() from a future's callback.")

    sweep = {
        "inputs": [f"{file.path}:{name}" for name, file in inputs.items()],
        "calls": [
            {"label": label, **_message_of(index, call, inputs)}
            for index, (label, call) in enumerate(calls)
        ],
    }

    answer = _HandOver(dispatcher)
    dispatcher.ask_for_scan()
    dispatcher.request({**about, "sweep": sweep}, answer)
    return str(answer.result())


def _message_of(index: int, call: Pickled, inputs: dict[str, File]) -> Message:
    args = call_args(index, call.segments)
    if call.futures:
        values = {n: future.result() for n, future in call.futures.items()}
        pickled = call.codec.pickle(values)
        args.append(pickled.segments)
        call.files |= pickled.files

    own = {file: file.path for file in call.files if file not in inputs}
    return {"args": args, "files": own}


class Job:
    """A job started by Executor.detach. Any process can read its results.

    Args:
        id: the job's id, the last characters of its id, or its name.
        addr, join, allow_token_workers: as for Executor.
    """

    def __init__(
        self,
        id: str,
        *,
        addr: str | None = None,
        join: Iterable[str] = (),
        allow_token_workers: bool = False,
    ) -> None:
        if not isinstance(id, str) or not id.strip():
            raise ValueError(f"id must be a job ID (job.id), not {id!r}")

        self.id = id.strip()
        self._decoder = Decoder()
        # The project's path, or None to use the current directory.
        self._project: str | None = None
        self._options = {
            "job": self.id,
            "addr": addr,
            "join": join,
            "trusted": not allow_token_workers,
        }

    def __repr__(self) -> str:
        return f"scagent.Job({self.id!r})"

    def futures(self) -> list[Future[Any]]:
        """Returns a future for each call, in order."""
        return list(_Reader(self).start())

    def results(self) -> Iterator[Any]:
        """Yields the results in order, and raises the first exception."""
        reader = _Reader(self)
        futures = collections.deque(reader.start())
        try:
            while futures:
                yield futures.popleft().result()
        finally:
            reader.stop()

    def cancel(self) -> None:
        """Stops all calls. Finished calls keep their results."""
        flags = flags_of({"addr": self._options["addr"]})
        command = [find_program(), "cancel", *flags, self.id]

        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode:
            raise BrokenPool(_PREFIX.sub("", done.stderr.strip()))


class _StoredCall(Future[Any]):
    def cancel(self) -> bool:
        """Does nothing, because only Job.cancel can stop these calls."""
        return self.cancelled()

    def mark_cancelled(self) -> None:
        super().cancel()
        self.set_running_or_notify_cancel()


class _Reader:
    """Reads the answers of a job once, in a thread."""

    def __init__(self, job: Job) -> None:
        self._decoder = job._decoder
        self._spool = Spool()
        self._clean_up = weakref.finalize(self, self._spool.close)

        flags = flags_of({**job._options, "results": self._spool.dir})
        self._bridge = Bridge(flags, dict(os.environ), job._project)

        count = self._bridge.ready.get("calls", 0)
        self._open = {position: _StoredCall() for position in range(count)}
        self._thread = threading.Thread(target=self._run, daemon=True)

    def start(self) -> list[_StoredCall]:
        calls = list(self._open.values())
        self._thread.start()
        return calls

    def stop(self) -> None:
        self._bridge.hang_up()

    def _run(self) -> None:
        why = "The job has no result for this call."
        try:
            while (answer := self._bridge.receive()) is not None:
                if call := self._open.pop(answer["id"], None):
                    self._settle(call, answer)
        except Exception as error:
            why = str(error)
        finally:
            self._bridge.close()
            self._clean_up()

            for call in self._open.values():
                call.set_exception(BrokenPool(why))

    def _settle(self, call: _StoredCall, answer: Message) -> None:
        reason = answer.get("error", {}).get("reason")
        if reason == "cancelled" and "worker" not in answer:
            call.mark_cancelled()
            return

        try:
            settle(call, answer, self._decoder)
        except BrokenPool as error:
            call.set_exception(error)
        except (KeyError, TypeError, ValueError):
            call.set_exception(TaskError("This job isn't from detach()."))

        if "file" in answer:
            self._spool.remove(answer["file"])
