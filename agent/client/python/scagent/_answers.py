"""Decodes the bridge's answers into return values and exceptions."""

from __future__ import annotations

from concurrent.futures import Future
from typing import Any, Callable

from ._bridge import Message
from ._errors import BrokenPool, RemoteTraceback, TaskError
from ._pickling import Decoder
from ._sweep import Raised
from ._worker import BROKEN, RETURNED


def read_report(answer: Message, codec: Decoder) -> None:
    for report in answer["result"][3:]:
        codec.notices.read_report(report, answer.get("worker", ""))


def settle(future: Future[Any], answer: Message, codec: Decoder) -> None:
    """Completes the future, or raises BrokenPool if the initializer failed."""
    outcome = outcome_of(answer, codec)
    if type(outcome) is Raised:
        future.set_exception(outcome.error)
    else:
        future.set_result(outcome)


def outcomes_of(answer: Message, codec: Decoder) -> list[Any]:
    """Returns a value or a Raised for each call in a group's answer."""
    *earlier, last = answer["result"]
    worker = answer.get("worker", "")
    outcomes = []

    for part in earlier:  # only the last call can have a file or be lost
        if len(part) == 3:  # a value, without a report
            outcomes.append(_decoded(codec.decode, part[2]))
        else:
            own = {"worker": worker, "result": part}
            outcomes.append(outcome_of(own, codec))

    kind = "result" if isinstance(last, list) else "error"
    return [*outcomes, outcome_of({**answer, kind: last}, codec)]


def outcomes_of_chunk(answer: Message, codec: Decoder) -> list[Any]:
    """Returns a value or a Raised for each call in a chunk's answer.

    The docstring of _worker describes the format of that answer.
    """
    earlier, last = answer["result"]
    values, encoded = codec.decode(earlier[2])
    for position, text in encoded.items():
        values[position] = _decoded(codec.decode, text)

    return [*values, *outcomes_of({**answer, "result": [last]}, codec)]


def outcome_of(answer: Message, codec: Decoder) -> Any:
    """Returns a call's value, or a Raised that wraps its exception.

    Raises BrokenPool if the initializer or the script's top-level code failed.
    """
    worker = answer.get("worker", "")
    if "error" in answer:
        failure = answer["error"]
        loss = TaskError(failure["message"], failure["reason"], worker)
        codec.notices.report_loss(loss)
        return Raised(loss)

    _, outcome, pickled, *details = answer["result"]
    if outcome == RETURNED:
        read_report(answer, codec)
        if "file" in answer:
            return _decoded(codec.decode_file, answer["file"])
        return _decoded(codec.decode, pickled)

    traceback, summary = details
    cause = RemoteTraceback(f"on {worker}:\n{traceback.rstrip()}")
    if outcome == BROKEN:
        has_script = getattr(codec, "script", None) is not None
        what = "script's top-level code or the " if has_script else ""
        message = f"The {what}initializer failed on {worker}: {summary}"
        raise BrokenPool(message) from cause

    try:
        error = codec.decode(pickled)
    except Exception:
        message = f"{summary} (raised on {worker}, but can't be unpickled)"
        error = TaskError(message, "exception", worker)

    # An exception that is a frozen dataclass rejects a plain assignment.
    BaseException.__setattr__(error, "__cause__", cause)
    return Raised(error)


def _decoded(decode: Callable[[str], Any], source: str) -> Any:
    try:
        return decode(source)
    except Exception as error:
        return Raised(error)
