"""Forwards a worker process's logging to the caller, where _log receives it.

The process's own handlers work as usual. But several processes can't append to
the same project file, so text for a shared log file is sent to the caller.
Each record is sent too, for the handlers that only the caller has.

Both are sent as lines on standard error: MARK followed by a JSON object. That
way they reach the caller while the call runs, and even if it crashes.
"""

from __future__ import annotations

import contextlib
import io
import json
import logging
import os
import sys
import traceback
from collections.abc import Iterator
from typing import Any

MARK = "\x1escagent-log "
TERMINAL = "terminal"

# The paths of the caller's log files. caller_log is None if the caller has no
# handlers at all.
CallerLog = list[str]
caller_log: CallerLog | None = None

# False in a detached job, where no caller is reading the messages.
_is_followed = False

# These fields of a record aren't sent as they are. The formatted message and
# traceback replace them.
_FORMATTED = "msg", "args", "exc_info", "message", "asctime"


def handlers_of(logger: Any) -> Iterator[logging.Handler]:
    """Yields the handlers that get the records of a logger."""
    while logger:
        yield from logger.handlers
        logger = logger.propagate and logger.parent


def all_handlers() -> list[logging.Handler]:
    loggers = [logging.root, *logging.root.manager.loggerDict.values()]
    return [
        handler
        for logger in loggers
        for handler in getattr(logger, "handlers", ())
        if not isinstance(handler, logging.NullHandler)
    ]


def describe_caller() -> CallerLog | None:
    handlers = all_handlers()
    files = [h for h in handlers if isinstance(h, logging.FileHandler)]
    return sorted({h.baseFilename for h in files}) if handlers else None


def destination_of(handler: logging.Handler) -> str:
    """Returns a key for where a handler writes, such as its file's path.

    Matching handlers in the caller and in a worker process have equal keys.
    """
    if isinstance(handler, logging.FileHandler):
        return handler.baseFilename

    terminals = sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__
    if isinstance(handler, logging.StreamHandler):
        if any(handler.stream is stream for stream in terminals):
            return TERMINAL
    return type(handler).__qualname__


class Relay:
    """Patches the logging module of a worker process to forward its output.

    Args:
        project: the project's root directory, or None.
        has_caller: False for a detached job, which logs to standard error.

    Attributes:
        is_initializing: while set, log files opened in the project are treated
            as shared.
        aliases: maps paths on this worker to the caller's log files.
    """

    def __init__(self, project: str | None, has_caller: bool) -> None:
        self.is_initializing = False
        self.aliases: dict[str, str] = {}
        self._project = project
        self._has_caller = has_caller
        self._shared: set[str] = set()

        # The handlers that functions such as logging.info added implicitly.
        self._defaults: list[logging.Handler] = []

    def install(self) -> None:
        global _is_followed
        _is_followed = self._has_caller

        self._replace_files(logging.FileHandler)
        if self._has_caller:
            self._replace_calls(logging.Logger)
            self._replace_basic_config(logging)

    def _replace_files(self, cls: Any) -> None:
        initialize, open_file = cls.__init__, cls._open

        def __init__(
            handler: Any, filename: str, *args: Any, **kwargs: Any
        ) -> None:
            filename = self.aliases.get(os.path.abspath(filename), filename)
            self._note_file(os.path.abspath(filename))
            initialize(handler, filename, *args, **kwargs)

        def _open(handler: Any) -> Any:
            path = handler.baseFilename
            if path not in self._shared and path not in (caller_log or ()):
                return open_file(handler)

            handler.shouldRollover = lambda record: False  # the caller rotates
            return _CallersFile(path, self._has_caller)

        cls.__init__, cls._open = __init__, _open

    def _note_file(self, path: str) -> None:
        """Marks a project file as shared if every process will open it.

        That is the case if an import or the initializer is opening it.
        """
        if not self._project or not path.startswith(self._project):
            return

        stack = traceback.walk_stack(sys._getframe())
        names = (frame.f_code.co_name for frame, _ in stack)
        if self.is_initializing or "exec_module" in names:
            self._shared.add(path)

    def _replace_basic_config(self, module: Any) -> None:
        configure = module.basicConfig

        def basicConfig(**options: Any) -> None:
            before = list(module.root.handlers)
            configure(**options)

            if sys._getframe(1).f_globals is vars(module):
                added = [h for h in module.root.handlers if h not in before]
                self._defaults += added

        module.basicConfig = basicConfig

    def _replace_calls(self, cls: Any) -> None:
        call_handlers = cls.callHandlers

        def callHandlers(logger: Any, record: logging.LogRecord) -> None:
            if caller_log is None:
                call_handlers(logger, record)
            else:
                self._handle(logger, record)

        cls.callHandlers = callHandlers

    def _handle(self, logger: Any, record: logging.LogRecord) -> None:
        handlers = list(handlers_of(logger))
        fallback: logging.Handler | None
        fallback = None if handlers else logging.lastResort

        served = []
        for handler in handlers:
            if handler in self._defaults:
                fallback = handler
            elif record.levelno >= handler.level:
                handler.handle(record)
                served.append(destination_of(handler))

        try:
            message = {"record": _fields_of(record), "served": served}
            if fallback and record.levelno >= logging.WARNING:
                message["unless_shown"] = fallback.format(record)
            _send(message)
        except Exception:  # the arguments don't match the format string
            logging.Handler().handleError(record)


def _fields_of(record: logging.LogRecord) -> dict[str, Any]:
    fields = {k: v for k, v in vars(record).items() if k not in _FORMATTED}
    fields["msg"] = record.getMessage()

    if record.exc_info and not record.exc_text:
        formatter = logging.Formatter()
        fields["exc_text"] = formatter.formatException(record.exc_info)
    return {name: _plain(value) for name, value in fields.items()}


def _plain(value: object) -> object:
    is_plain = value is None or type(value) in (str, int, float, bool)
    return value if is_plain else str(value)


class _CallersFile(io.TextIOWrapper):
    def __init__(self, path: str, has_caller: bool) -> None:
        super().__init__(open(os.devnull, "wb"), encoding="utf-8")
        self._path = path
        self._has_caller = has_caller

    def write(self, text: str) -> int:
        if self._has_caller:
            _send({"file": self._path, "text": text})
        else:
            _write(text)
        return len(text)


def notify(topic: str, text: str) -> None:
    """Sends a warning, which the caller shows only once per topic."""
    if _is_followed:
        _send({"topic": topic, "text": text})
    else:
        _write(f"scagent: {text}\n")


def _send(message: dict[str, Any]) -> None:
    _write(f"{MARK}{json.dumps(message)}\n")


def _write(text: str) -> None:
    """Writes to descriptor 2, as a call may replace or close sys.stderr."""
    with contextlib.suppress(OSError), open(2, "wb", closefd=False) as stderr:
        stderr.write(text.encode(errors="replace"))
