"""Takes the log of a worker process to the caller, see _log.

The handlers of the process work as usual. But several processes cannot append
to one file of a project, so the text for a shared file goes to the caller.
Each record goes there too, for the handlers that only the caller has.

Both travel as lines of standard error: MARK, and an object in JSON. So they
arrive while the call runs, and even if it crashes.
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

# The paths of the caller's log files. None: the caller has no handler.
CallerLog = list[str]
caller_log: CallerLog | None = None

# False in a detached sweep, where nobody would read a message.
_is_followed = False

# These fields are replaced by text.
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
    """Is equal for a handler of the caller and its twin in a process."""
    if isinstance(handler, logging.FileHandler):
        return handler.baseFilename

    terminals = sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__
    if isinstance(handler, logging.StreamHandler):
        if any(handler.stream is stream for stream in terminals):
            return TERMINAL
    return type(handler).__qualname__


class Relay:
    """Changes the module logging of a worker process.

    Args:
        project: the top of the project, or None.
        has_caller: False for a detached sweep, whose log is standard error.

    Attributes:
        is_initializing: files that are opened now count as shared.
        aliases: the caller's log files, by the paths that they have here.
    """

    def __init__(self, project: str | None, has_caller: bool) -> None:
        self.is_initializing = False
        self.aliases: dict[str, str] = {}
        self._project = project
        self._has_caller = has_caller
        self._shared: set[str] = set()

        # The handlers that logging.info and the like have added by themselves.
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
        """Each process runs imports and the initializer, and opens it too."""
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
        except Exception:  # the arguments do not fit the text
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
    """The caller warns once of a topic, however many processes send it."""
    if _is_followed:
        _send({"topic": topic, "text": text})
    else:
        _write(f"scagent: {text}\n")


def _send(message: dict[str, Any]) -> None:
    _write(f"{MARK}{json.dumps(message)}\n")


def _write(text: str) -> None:
    """The function may have replaced or closed sys.stderr."""
    with contextlib.suppress(OSError), open(2, "wb", closefd=False) as stderr:
        stderr.write(text.encode(errors="replace"))
