"""Writes the output of calls to the caller's stdout and stderr.

A terminal or a notebook gets an unfinished line at once, because it may show
progress. A file or a pipe gets whole lines, so that lines from different calls
don't mix.
"""

from __future__ import annotations

import contextlib
import io
import sys

from ._bridge import Message
from ._log import Log, has_unfinished_record

# A longer line is written in parts, to bound the memory.
MAX_LINE_CHARS = 16 << 20

# These packages' streams write to a notebook cell, but aren't terminals.
NOTEBOOKS = frozenset({"ipykernel", "marimo"})

# These errors are ignored, so that a closed or missing stream can't make a
# call lose its result.
_STREAM_ERRORS = OSError, ValueError, AttributeError


class Printer:
    """Prints the bridge's output messages. It is not thread-safe."""

    def __init__(self, log: Log) -> None:
        self._log = log

        # The text that waits for the end of its line, by task and stream.
        self._open_lines: dict[tuple[int, str], io.StringIO] = {}

    def add(self, message: Message) -> None:
        if piece := message.get("piece"):
            self._add_piece(piece, message.get(piece["stream"], ""))
            return

        for name in ("stdout", "stderr"):
            if name in message:
                self._write(name, message[name])

    def _add_piece(self, piece: Message, text: str) -> None:
        """Writes part of a line, or buffers it until the line ends.

        If the task restarts before that, the buffered text is dropped.
        """
        name = piece["stream"]
        key = piece["task"], name
        line = self._open_lines.pop(key, io.StringIO())
        line.write(text)

        is_watched = _is_terminal(name) or _is_notebook(name)
        if is_watched and not has_unfinished_record(line.getvalue()):
            self._write(name, line.getvalue())
            _flush(name)
        elif piece["state"] == "ended" or line.tell() > MAX_LINE_CHARS:
            self._write(name, line.getvalue())
        elif piece["state"] == "open":
            self._open_lines[key] = line

    def _write(self, name: str, text: str) -> None:
        """Writes text to a stream, passing log messages in stderr to Log."""
        parts = self._log.split(text) if name == "stderr" else [text]
        for position, part in enumerate(parts):
            if position % 2:
                self._log.receive(part)
            elif part:
                _write(name, part)


def _is_terminal(name: str) -> bool:
    try:
        return bool(getattr(sys, name).isatty())
    except _STREAM_ERRORS:
        return False


def _is_notebook(name: str) -> bool:
    classes = type(getattr(sys, name, None)).__mro__
    return any(cls.__module__.split(".")[0] in NOTEBOOKS for cls in classes)


def _write(name: str, text: str) -> None:
    with contextlib.suppress(*_STREAM_ERRORS):
        getattr(sys, name).write(text)


def _flush(name: str) -> None:
    with contextlib.suppress(*_STREAM_ERRORS):
        getattr(sys, name).flush()
