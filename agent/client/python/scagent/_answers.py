"""Turns the answer to a call into the outcome of its future."""

from __future__ import annotations

from concurrent.futures import Future
from typing import Any, Union

from ._bridge import Message
from ._errors import BrokenPool, RemoteTraceback, TaskError
from ._pickling import Decoder
from ._sweep import Item
from ._worker import BROKEN, RETURNED

Target = Union[Future[Any], Item]


def read_report(answer: Message, codec: Decoder) -> None:
    for report in answer["result"][3:]:
        codec.notices.read_report(report, answer.get("worker", ""))


def settle(future: Target, answer: Message, codec: Decoder) -> None:
    """Completes the future, or raises BrokenPool if the initializer failed."""
    worker = answer.get("worker", "")
    if "error" in answer:
        failure = answer["error"]
        loss = TaskError(failure["message"], failure["reason"], worker)
        codec.notices.report_loss(loss)
        future.set_exception(loss)
        return

    _, outcome, pickled, *details = answer["result"]
    if outcome == RETURNED:
        read_report(answer, codec)
        _set_result(future, answer, codec)
        return

    traceback, summary = details
    cause = RemoteTraceback(f"on {worker}:\n{traceback.rstrip()}")
    if outcome == BROKEN:
        message = f"the initializer failed on {worker}: {summary}"
        raise BrokenPool(message) from cause

    try:
        error = codec.decode(pickled)
    except Exception:
        message = f"{summary} (this exception cannot travel from {worker})"
        error = TaskError(message, "exception", worker)

    # An exception that is a frozen dataclass rejects a plain assignment.
    BaseException.__setattr__(error, "__cause__", cause)
    future.set_exception(error)


def _set_result(future: Target, answer: Message, codec: Decoder) -> None:
    try:
        if "file" in answer:
            result = codec.decode_file(answer["file"])
        else:
            result = codec.decode(answer["result"][2])
    except Exception as error:
        future.set_exception(error)
    else:
        future.set_result(result)
