"""Runs the calls of a chunk in a worker process.

A chunk is a batch of short Pool.map calls that the agent treats as a single
call; _chunks decides when to use one. Each call sees the same state as it
would in a group, where the agent cleans up between calls. So if a call leaves
something behind that only the agent can undo, such as a file, the chunk ends
there, and the caller sends the remaining calls again.
"""

from __future__ import annotations

import io
import os
import sys
import time
from collections.abc import Sequence
from typing import Any, Callable

from . import _preamble, _settings, _state
from ._chunk_variables import call_variables
from ._chunk_watch import watch_files

# Once a chunk exceeds either limit, it starts no more calls. Groups do the
# same.
CHUNK_SECONDS = 0.05
MAX_CHUNK_RESULT_BYTES = 256 << 10

# Up to these lengths, a tuple of scalars or a string is small and immutable,
# so such results are pickled together at the end of the chunk.
MAX_PLAIN_TUPLE = 16
MAX_PLAIN_TEXT = 1024

SCALARS = frozenset({int, float, bool, type(None)})

Load = Callable[[Sequence[Any]], Any]
Encode = Callable[[object, Any], Any]


class Loop:
    """Runs the calls of one chunk and collects their results.

    Args:
        chunk: the dict from Chunk.message. Each of its "parts" is either a
            list of calls, each of the form [index, *segments], or [first
            index, pickled list of argument tuples]. If "is_stateless" is set,
            those tuples all use one copy of the function in "preamble".

    Attributes:
        values: the results in order, with None for each one in encoded.
        encoded: the results that were encoded separately, by position.
        error: the exception of the call that ended the chunk, if it failed.
        is_loaded: False if that call failed while it was being unpickled.
        last_seconds: how long the last call took.
    """

    def __init__(self, chunk: dict[str, Any]) -> None:
        self._preamble: list[list[str]] = chunk["preamble"]
        self._is_stateless: bool = chunk["is_stateless"]
        self._function: Any = None  # cached if the function is stateless

        self._indexes: list[int] = []
        self._rows: list[Any] = []  # tuples of values, or lists of segments
        for part in chunk["parts"]:
            if isinstance(part[0], int):
                rows = _state.load(part[1:])
                self._indexes += range(part[0], part[0] + len(rows))
                self._rows += rows
            else:
                self._indexes += (call[0] for call in part)
                self._rows += (call[1:] for call in part)

        self.values: list[object] = []
        self.encoded: dict[int, Any] = {}
        self.error: BaseException | None = None
        self.is_loaded = True
        self.last_seconds = 0.0

    def run(self, load: Load, encode: Encode, result_path: str | None) -> None:
        """Runs calls until the chunk has to end, and at least one.

        The traceback of a failed call begins in this frame.
        """
        values = self.values
        free_bytes = MAX_CHUNK_RESULT_BYTES
        stdout = _as_file(sys.stdout)
        stderr = _as_file(sys.stderr)
        clock = time.perf_counter

        with watch_files() as watch, call_variables() as begin_call:
            harmless_seconds = watch.harmless_seconds
            began = clock()
            deadline = began + CHUNK_SECONDS

            for index, row in zip(self._indexes, self._rows):
                if not begin_call(index, len(values)):
                    break

                began = clock()
                try:
                    if self._function is not None and type(row) is tuple:
                        value = self._function(*row)
                    else:
                        function, args, kwargs = self._load(row, load)
                        value = function(*args, **kwargs)

                    kind = type(value)
                    if kind in SCALARS or kind is tuple and _is_flat(value):
                        pass
                    elif kind is str and len(value) <= MAX_PLAIN_TEXT:
                        free_bytes -= len(value)
                    else:  # encode it now, as a later call may mutate it
                        text = encode(value, result_path)
                        self.encoded[len(values)] = text
                        value = None

                        # There is only one result file, so a call that uses it
                        # must be the last.
                        is_text = isinstance(text, str)
                        free_bytes = free_bytes - len(text) if is_text else -1
                except BaseException as error:
                    self._fail(error)
                    break

                now = clock()
                values.append(value)
                if now > deadline or free_bytes < 0:
                    break

                # Skip the check after a call that was too short to change
                # anything, because the check costs more than such a call.
                if now - began >= harmless_seconds:
                    if watch.has_changed() or stdout.closed or stderr.closed:
                        break
                    os.chdir(watch.current_directory)

            self.last_seconds = clock() - began

    def _load(self, row: Any, load: Load) -> Any:
        self.is_loaded = False
        if self._preamble:
            _state.load(self._preamble.pop())

        if type(row) is tuple:
            call: Any = _preamble.function(), row, {}
            _settings.apply()
            if self._is_stateless:
                self._function = call[0]
        else:
            call = load(row)

        self.is_loaded = True
        return call

    def _fail(self, error: BaseException) -> None:
        """Records the error, unless the call should be sent again.

        If a module is missing, the agent can move a task to another worker,
        but only if the task's first call failed. So a later call with such an
        ImportError is left as not started.
        """
        lacks_module = not self.is_loaded and isinstance(error, ImportError)
        if not (lacks_module and self.values):
            self.error = error


def _as_file(stream: object) -> io.IOBase:
    """Returns the stream if it is a file object, or else a dummy.

    The initializer may have replaced sys.stdout or sys.stderr with anything.
    """
    return stream if isinstance(stream, io.IOBase) else io.StringIO()


def _is_flat(row: tuple[object, ...]) -> bool:
    return len(row) <= MAX_PLAIN_TUPLE and SCALARS.issuperset(map(type, row))
