"""Serves the calls of a scagent worker. doc.go describes the protocol."""

from __future__ import annotations

import importlib
import importlib.machinery
import importlib.util
import json
import os
import struct
import sys
from types import CoroutineType, ModuleType
from typing import Any, BinaryIO, Callable

if sys.platform != "win32":
    import resource

    # On Linux, a process inherits its peak memory figure from the agent, so
    # its own peak is known only if it is higher.
    INHERITED_PEAK = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss

READY = b"scagent: this process serves calls\n"
HEAD = struct.Struct(">BI")
USAGE = struct.Struct(">qqq")
RESULT_FRAME = 5
USAGE_FRAME = 6
ENCODING_OFFSET = 1  # byte offsets in the body of a result frame
SPENT_OFFSET = 3

# Values of tasks.Code and tasks.Encoding, and tasks.MaxCalleeValueBytes.
OK = 0
NOT_FOUND = 5
FAILED = 7
SETUP_FAILED = 20
JSON = 1
MAX_VALUE_BYTES = 256 << 20
MAX_TEXT_BYTES = 4096


class Failure(Exception):
    """A failure that needs no traceback."""

    def __init__(self, text: str, code: int = FAILED) -> None:
        super().__init__(text)
        self.code = code


def plain(value: Any) -> Any:
    """Converts the arrays and numbers of libraries such as NumPy."""
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"it contains a value of type {type(value).__name__}")


ENCODER = json.JSONEncoder(
    separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=plain
)


def encode(value: Any) -> bytes:
    try:
        data = ENCODER.encode(value).encode(errors="backslashreplace")
    except (TypeError, ValueError, RecursionError) as error:
        raise Failure(f"the result is not JSON: {error}") from None

    if len(data) > MAX_VALUE_BYTES:
        raise Failure("the result exceeds 256 MiB; hint: return it as a file")
    return data


def import_file(path: str) -> ModuleType:
    """Imports a file under its own name, so that pickle finds its classes."""
    work = os.environ["SCAGENT_WORKDIR"]
    top, file = os.path.split(path)
    name = os.path.splitext(file)[0]

    # A module of a package may use relative imports.
    beside = top
    packages: list[str] = []
    while top != work and os.path.exists(os.path.join(top, "__init__.py")):
        top, package = os.path.split(top)
        packages.insert(0, package)

    sys.path[:0] = dict.fromkeys([top, work])
    if packages:
        sys.path.append(beside)
        parts = packages if name == "__init__" else [*packages, name]
        return importlib.import_module(".".join(parts))

    if name in sys.modules:
        name += "_of_task"
    loader = importlib.machinery.SourceFileLoader(name, path)
    spec = importlib.util.spec_from_loader(name, loader)
    assert spec is not None

    module = importlib.util.module_from_spec(spec)
    sys.modules[name] = module

    # Execute the source directly, so that it leaves no __pycache__ among the
    # outputs.
    exec(loader.source_to_code(loader.get_data(path), path), vars(module))
    return module


class Callee:
    """The user's file, loaded once, whose functions the calls run."""

    def __init__(self) -> None:
        self.file = ""
        self.directory = ""
        self.module: ModuleType | None = None
        self.event_loop: Any = None
        self.variables: dict[str, str] = {}  # those set for the last call
        # The variables of that call as received, and os.environ after setting
        # them.
        self.environment: object = None

    def load(self, fields: list[bytes]) -> None:
        path, self.file, wanted = map(os.fsdecode, fields)
        version = "%d.%d.%d" % sys.version_info[:3]
        if wanted and not f"{version}.".startswith(f"{wanted}."):
            raise Failure(f"is {version}", SETUP_FAILED)
        if not os.path.isfile(path):
            raise Failure(f"{self.file}: no such file in the work directory")

        sys.argv = [self.file]
        self.module = import_file(path)
        self.directory = os.getcwd()

    def call(self, fields: list[bytes]) -> Any:
        name, arguments, entries = fields
        self.set_variables(entries)
        os.chdir(self.directory)

        text = arguments.decode(errors="replace")
        result = self.find(name.decode())(*json.loads(text))
        if isinstance(result, CoroutineType):
            return self.wait_for(result)
        return result

    def set_variables(self, text: bytes) -> None:
        # Skip the work if nothing has changed, as between the calls of a
        # group.
        raw = getattr(os.environ, "_data", os.environ)
        if (text, raw) == self.environment:
            return

        entries = os.fsdecode(text).split("\0")
        variables = dict(entry.split("=", 1) for entry in entries)
        for name in self.variables.keys() - variables.keys():
            os.environ.pop(name, None)

        for name, value in variables.items():
            if os.environ.get(name) != value:  # reading is faster than writing
                os.environ[name] = value
        self.variables = variables
        self.environment = text, dict(raw)

    def find(self, name: str) -> Any:
        found: Any = self.module
        for part in name.split("."):
            found = getattr(found, part, None)

        if not callable(found):
            raise Failure(f"{self.file} has no function {name}")
        return found

    def wait_for(self, coroutine: Any) -> Any:
        """Runs a coroutine to completion.

        All calls share one event loop, so that cached connections keep
        working.
        """
        if self.event_loop is None:
            # Imported late, as it takes longer than the rest of the startup.
            import asyncio

            self.event_loop = asyncio.new_event_loop()
            asyncio.set_event_loop(self.event_loop)
        return self.event_loop.run_until_complete(coroutine)


def report(error: BaseException) -> str:
    """Prints the traceback of the task's own code, and returns a summary."""
    trace = error.__traceback__
    while trace and is_machinery(trace.tb_frame.f_code.co_filename):
        trace = trace.tb_next
    sys.__excepthook__(type(error), error.with_traceback(trace), trace)

    name = type(error).__name__
    message = " ".join(str(error).split())
    if isinstance(error, ModuleNotFoundError):
        message += "; hint: upload it with -in, or install it with -setup"
    return f"{name}: {message}" if message else name


def is_machinery(file: str) -> bool:
    return file.startswith(("<scagent>", "<frozen importlib"))


def head_with_text(code: int, line: str) -> bytearray:
    text = line.encode(errors="replace")[:MAX_TEXT_BYTES]
    length = [len(text) & 0x7F | 0x80, len(text) >> 7]  # a varint
    return bytearray([code, 0, 0, 0, *length]) + text


def head_for(value: Any) -> bytearray:
    """Returns the header of the result frame for a function's value.

    The scagent package marks a value with an attribute if it describes an
    exception, or a result that is kept in the process.
    """
    if hasattr(type(value), "scagent_failure"):
        text, has_started = value.scagent_failure
        head = head_with_text(FAILED if has_started else NOT_FOUND, text)
    elif hasattr(type(value), "scagent_kept_bytes"):
        head = head_with_text(OK, str(value.scagent_kept_bytes))
    else:
        return bytearray([OK, JSON, 0, 0, 0])

    head[ENCODING_OFFSET] = JSON
    return head


def answer(step: Callable[[list[bytes]], Any], request: bytes) -> bytearray:
    """Returns the body of the result frame."""
    try:
        value = step(request.split(b"\0", 2))
        return head_for(value) + encode(value)
    except Failure as error:
        return head_with_text(error.code, str(error))
    except (SystemExit, KeyboardInterrupt):
        raise
    except BaseException as error:
        return head_with_text(FAILED, report(error))


def usage() -> bytes:
    """Returns the body of the usage frame."""
    if sys.platform == "win32":
        user, system = os.times()[:2]
        peak = 0
    else:
        own = resource.getrusage(resource.RUSAGE_SELF)
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        user = own.ru_utime + children.ru_utime
        system = own.ru_stime + children.ru_stime
        peak = own.ru_maxrss if own.ru_maxrss > INHERITED_PEAK else 0
        peak *= 1 if sys.platform == "darwin" else 1024
    return USAGE.pack(int(user * 1e6), int(system * 1e6), peak)


def multiprocessing_directory() -> object:
    """Returns the directory that multiprocessing keeps for its sockets."""
    module = sys.modules.get("multiprocessing.process")
    process = module.current_process() if module else None
    return getattr(process, "_config", {}).get("tempdir")


def flush_output() -> bool:
    """Flushes the streams, and reports whether the task has left them open."""
    usable = True
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except AttributeError:  # the task replaced the stream
            pass
        except (OSError, ValueError):
            usable = False
    return usable


def open_pipe(name: str) -> int:
    if sys.platform == "win32":
        return os.open(name, os.O_RDWR | os.O_BINARY)

    os.set_inheritable(int(name), False)
    return int(name)


def serve(calls: BinaryIO, answers: BinaryIO) -> None:
    answers.write(READY)
    answers.flush()

    pid = os.getpid()
    callee = Callee()
    while head := calls.read(HEAD.size):
        _, size = HEAD.unpack(head)
        loaded = callee.module is not None
        before = multiprocessing_directory()
        step = callee.call if loaded else callee.load
        result = answer(step, calls.read(size))

        can_print = flush_output()

        # If this call made multiprocessing create its directory, the agent
        # will remove that with the call's files, so the process can't be
        # reused.
        loses_directory = multiprocessing_directory() != before
        if loaded and (loses_directory or not can_print):
            result[SPENT_OFFSET] = 1

        if os.getpid() != pid:  # the call forked, and this is the child
            break

        answers.write(HEAD.pack(USAGE_FRAME, USAGE.size) + usage())
        answers.write(HEAD.pack(RESULT_FRAME, len(result)))
        answers.write(result)
        answers.flush()
        del result  # it may be large

    os._exit(0)  # without waiting for threads


if __name__ == "__main__":
    if hidden := os.environ.pop("SCAGENT_HIDE", None):
        os.environ.pop(hidden, None)
    for descriptor in sys.argv[1:-2]:
        os.set_inheritable(int(descriptor), False)

    serve(
        open(open_pipe(sys.argv[-2]), "rb"),
        open(open_pipe(sys.argv[-1]), "wb"),
    )
