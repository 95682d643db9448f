"""Keeps a graph's intermediate results in the process that computed them.

A kept value consists of its pickle and its large buffers, which are not
copied. The only call that needs the value takes it from here. If that call
runs in another process, the agent requests the bytes from a background thread;
see tasks/runner/interpreter/valuepipes.go.

That thread needs the GIL, so a task that holds it delays the transfer, as on
Dask's own workers.
"""

from __future__ import annotations

import contextlib
import functools
import os
import sys
import threading
from typing import Any, BinaryIO, NamedTuple

from ._files import Chunk, result_chunks

# The agent sets this variable if the call may keep its value in the process;
# see KeepVariable in tasks/aspect/opaque/graph.go.
KEEP = "SCAGENT_RESULT_KEEP"

PIPE_BYTES = 1 << 20


class Value(NamedTuple):
    pickled: list[Chunk]
    buffers: list[Chunk]

    def size_bytes(self) -> int:
        return sum(map(len, result_chunks(*self)))


class Answer(list[Any]):
    """An answer that tells the agent's loop.py the size of a kept value."""

    scagent_kept_bytes = 0


_values: dict[str, Value] = {}
_unsealed: list[Value] = []  # the current call's value, until seal runs


def keep(value: Value) -> bool:
    """Keeps the current call's value if allowed. Returns whether it did."""
    if KEEP not in os.environ:
        return False

    name, free_bytes, descriptor = os.environ[KEEP].split()
    if value.size_bytes() > int(free_bytes):
        return False

    _start_serving(int(descriptor))
    _values[name] = value
    _unsealed.append(value)
    return True


def seal(answer: list[Any]) -> list[Any]:
    """Copies the parts of a kept value that a later call could change.

    Call it after the function has returned, and its arguments and result have
    been released. Returns answer, as an Answer if a value was kept.
    """
    if not _unsealed:
        return answer

    value = _unsealed.pop()
    value.pickled[:] = map(bytes, value.pickled)
    value.buffers[:] = map(_own, value.buffers)

    sealed = Answer(answer)
    sealed.scagent_kept_bytes = value.size_bytes()
    return sealed


def take(name: str) -> Value | None:
    return _values.pop(name, None)


def _own(buffer: Chunk) -> Chunk:
    return buffer if _is_only_way_to_array(buffer) else bytearray(buffer)


def _is_only_way_to_array(buffer: Any) -> bool:
    """Reports whether a buffer is a whole array with no other reference."""
    ndarray = getattr(sys.modules.get("numpy"), "ndarray", None)

    # Measure the reference count of an object with one referrer, because it
    # differs between Python versions.
    holder = [object()]
    probe = holder[0]
    one_referrer = sys.getrefcount(probe)

    array: Any = buffer.obj
    while type(array) is ndarray and sys.getrefcount(array) == one_referrer:
        if array.flags.owndata:
            return bool(array.nbytes == len(buffer))
        array = array.base
    return False


@functools.cache
def _start_serving(descriptor: int) -> None:
    import fcntl  # Unix only, but Windows workers never keep values

    requests = open(descriptor, "rb")
    answers = open(descriptor + 1, "wb")
    if sys.platform == "linux":
        with contextlib.suppress(OSError, AttributeError):
            fcntl.fcntl(answers, getattr(fcntl, "F_SETPIPE_SZ"), PIPE_BYTES)

    args = requests, answers
    threading.Thread(target=_serve, args=args, daemon=True).start()


def _serve(requests: BinaryIO, answers: BinaryIO) -> None:
    with contextlib.suppress(OSError):  # the agent will stop this process
        for line in requests:
            verb, name = line.decode().split()
            if verb == "send":
                _send(_values.get(name), answers)
            else:
                take(name)


def _send(value: Value | None, answers: BinaryIO) -> None:
    answers.write(bytes([value is not None]))
    if value:
        answers.writelines(result_chunks(*value))
    answers.flush()
