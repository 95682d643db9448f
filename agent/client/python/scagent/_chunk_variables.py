"""Gives each call of a chunk its own SCAGENT_INDEX and SCAGENT_TASK_ID.

Assigning to os.environ costs more than a tiny call, and glibc never frees the
old values. So the process's environment points to two buffers instead, which
are overwritten for each call. Child processes and C libraries see them too.
"""

from __future__ import annotations

import contextlib
import functools
import os
import sys
from collections.abc import Iterator
from typing import Any, Callable

# The agent sets these once per task, but a task may contain several calls.
TASK_ID = "SCAGENT_TASK_ID"
INDEX = "SCAGENT_INDEX"

MAX_VALUE_BYTES = 128

# A function that sets both variables, given a call's index and its position in
# the task. It returns False if the previous call changed them, which ends the
# chunk.
BeginCall = Callable[[int, int], bool]


@contextlib.contextmanager
def call_variables() -> Iterator[BeginCall]:
    task_id = os.environ[TASK_ID]
    task_index = os.environ[INDEX]

    try:
        yield _through_buffers(task_id) or _through_environ(task_id)
    finally:
        # Restore both, or the agent's loop.py would notice a change and set
        # all variables again.
        os.environ[TASK_ID] = task_id
        os.environ[INDEX] = task_index


def _through_environ(task_id: str) -> BeginCall:
    def begin_call(index: int, position: int) -> bool:
        os.environ[INDEX] = str(index)
        os.environ[TASK_ID] = f"{task_id}-{position}" if position else task_id
        return True

    return begin_call


def _through_buffers(task_id: str) -> BeginCall | None:
    """Returns a BeginCall that writes straight into the two buffers.

    Returns None if this system or this Python doesn't support that.
    """
    raw: Any = getattr(os.environ, "_data", None)
    if sys.platform != "linux" or type(raw) is not dict:
        return None

    index_name = INDEX.encode()
    id_name = TASK_ID.encode()
    try:
        index_buffer = _attach(index_name)
        id_buffer = _attach(id_name)
    except (ImportError, OSError, AttributeError):  # no ctypes, or no libc
        return None

    first_id = task_id.encode()
    later_id = first_id + b"-%d"
    last_index = raw[index_name]
    last_id = raw[id_name]

    def begin_call(index: int, position: int) -> bool:
        nonlocal last_index, last_id

        # If the previous call assigned to one of the variables, the
        # environment no longer points to its buffer.
        if raw.get(index_name) is not last_index:
            return False
        if raw.get(id_name) is not last_id:
            return False

        last_index = b"%d" % index
        raw[index_name] = index_buffer.value = last_index

        last_id = later_id % position if position else first_id
        raw[id_name] = id_buffer.value = last_id
        return True

    return begin_call


def _attach(name: bytes) -> Any:
    """Points an environment variable at a buffer, and returns the buffer.

    Writing to it changes the variable, until the variable is set normally.
    """
    putenv, entry, value = _entry(name)
    if putenv(entry):
        raise OSError(f"cannot set {name.decode()}")
    return value


@functools.cache  # keeps the entry alive, as the environment may point to it
def _entry(name: bytes) -> tuple[Any, Any, Any]:
    import ctypes  # slow to import, and most processes never need it

    prefix = name + b"="
    entry = ctypes.create_string_buffer(prefix, len(prefix) + MAX_VALUE_BYTES)
    value = (ctypes.c_char * MAX_VALUE_BYTES).from_buffer(entry, len(prefix))
    return ctypes.CDLL(None).putenv, entry, value
