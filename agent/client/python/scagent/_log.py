"""Passes log records from workers to the caller's logging handlers.

_records sends them from the worker's side.
"""

from __future__ import annotations

import json
import logging
import os
import re
import sys
from typing import Any

from ._notices import Notices
from ._project import Project
from ._records import MARK, all_handlers, destination_of, handlers_of

_LINE = re.compile(re.escape(MARK) + r"(.*)\n")


def has_unfinished_record(text: str) -> bool:
    return MARK[0] in text.rpartition("\n")[2]


class Log:
    def __init__(self, project: Project | None, notices: Notices) -> None:
        self._project = project
        self._notices = notices

    def split(self, text: str) -> list[str]:
        """Splits stderr text into plain text and log messages, alternating."""
        return _LINE.split(text) if MARK in text else [text]

    def receive(self, line: str) -> None:
        try:
            message = json.loads(line)
            if "record" in message:
                _handle(message)
            elif "topic" in message:
                self._notices.once(message["topic"], message["text"])
            else:
                self._append(message["file"], message["text"])
        except Exception as error:
            self._notices.once("log", f"can't write a log record: {error}")

    def _append(self, path: str, text: str) -> None:
        """Appends a worker's text to a log file or a project file.

        For safety, any other path raises PermissionError.
        """
        files = [h for h in all_handlers() if destination_of(h) == path]
        if files and isinstance(files[0], logging.FileHandler):
            _write_through(files[0], text)
            return

        if not self._project or not self._project.name_of(path):
            raise PermissionError(f"{path} isn't a log file of this process")

        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "a", errors="replace") as file:
            file.write(text)


def _write_through(handler: Any, text: str) -> None:
    """Writes already formatted text through a file handler.

    This way, the handler keeps its file position and can rotate the file.
    """
    record = logging.makeLogRecord({"msg": text})

    with handler.lock:
        formatter, terminator = handler.formatter, handler.terminator
        handler.formatter, handler.terminator = logging.Formatter(), ""
        try:
            handler.emit(record)
        finally:
            handler.formatter, handler.terminator = formatter, terminator


def _handle(message: dict[str, Any]) -> None:
    record = logging.makeLogRecord(message["record"])
    logger = logging.getLogger(None if record.name == "root" else record.name)

    is_shown = False
    if not logger.disabled and logger.filter(record):
        for handler in handlers_of(logger):
            is_served = destination_of(handler) in message["served"]
            if record.levelno >= handler.level and not is_served:
                handler.handle(record)
                is_shown = is_shown or _may_show(handler)

    # A warning that would reach only a file also goes to standard error.
    if "unless_shown" in message and not is_shown:
        print(message["unless_shown"], file=sys.stderr)


def _may_show(handler: logging.Handler) -> bool:
    return not isinstance(handler, (logging.FileHandler, logging.NullHandler))
