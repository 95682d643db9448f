"""Runs calls in a worker process.

Worker.call gets the call's index in the executor, its position in its task,
and the segments of its pickle. It returns an answer in one of these forms:

    [microseconds, RETURNED, pickle]
    [microseconds, RAISED or BROKEN, pickle, traceback, summary]

The pickle is base64. It is empty if the exception can't be pickled. A large
result goes to a file or to _kept, and in place of its pickle, the answer lists
the tokens that it refers to. A RETURNED answer may end with a report from
_inventory.

For a chunk, Worker.call gets a single dict; see _chunk_loop. The answer looks
like the answer to a group of two calls. The second is the chunk's last call,
and the first combines all the others:

    [microseconds, RETURNED, pickle of (Loop.values, Loop.encoded), count]
"""

from __future__ import annotations

import binascii
import contextlib
import functools
import io
import os
import pickle
import sys
import time
import traceback
from collections.abc import Iterable, Sequence
from importlib.machinery import ModuleSpec
from typing import Any, Callable

import cloudpickle

from . import _files, _kept, _preamble, _replay, _script, _settings, _state
from ._chunk_loop import SCALARS, Loop
from ._chunk_variables import INDEX, TASK_ID
from ._hostbound import explain_missing_memory
from ._inventory import Inventory
from ._mappings import Mappings
from ._memmaps import explain_refused_write
from ._records import Relay
from ._sink import MIN_BUFFER_BYTES, Sink

# The names of the shared inputs in the work directory.
MODULES = ".scagent-modules"
SETTINGS = ".scagent-settings"

# tasks/aspect/opaque/answer.go recognizes an answer by these words.
RETURNED = "scagent-returned"
RAISED = "scagent-raised"
BROKEN = "scagent-broken"  # the initializer raised

# The agent sets this variable to a file name if it accepts a result in a file.
RESULT_FILE = "SCAGENT_RESULT_FILE"

# In base64 and with the rest of the answer, this fits a task's 256 MiB.
MAX_RESULT_BYTES = 190 << 20

# This line precedes a traceback on standard error. It must match
# tasks/aspect/opaque/call.go.
TRACEBACK_HEAD = "scagent: the call has raised an exception\n"

# In a detached job, each result includes copies of the classes that it uses,
# unless their pickle is larger than this.
MAX_CLASS_BYTES = 256 << 10

Call = tuple[Callable[..., Any], tuple[Any, ...], dict[str, Any]]


class _Unwritten(Exception):
    """A result couldn't be stored, which fails the task.

    It isn't reported as an exception of the user's function.
    """


class _Failure(list[Any]):
    """An answer that fails its task."""

    # The error in one line, and whether the function has started.
    scagent_failure = "", True


class Worker:
    def __init__(self, pickled_settings: bytes) -> None:
        settings = pickle.loads(pickled_settings)
        initializer = settings["initializer"]
        self._directory = _state.path_of("")
        self._calls_left = settings["calls"] or sys.maxsize
        self._is_like_loky = settings["like_loky"]
        self._broken: tuple[BaseException, bool] | None = None
        self._mappings = settings["project"] and Mappings(self._directory)
        self._inventory = Inventory(settings["expects_own_python"])
        _ResultPickler.is_detached = settings["detached"]

        if settings["argv"] is not None:
            sys.argv = settings["argv"]

        if settings["activates"]:
            directories = os.path.dirname(sys.executable), *os.get_exec_path()
            os.environ["PATH"] = os.pathsep.join(directories)

        # Libraries look up the caller's classes in this module.
        self._agent_main = sys.modules["__main__"]
        sys.modules["__main__"] = _state.module("__main__")

        # Without a spec, a child that multiprocessing spawns would run the
        # caller's script.
        sys.modules["__main__"].__spec__ = ModuleSpec("__main__", None)

        project = self._directory if settings["project"] else None
        relay = Relay(project, has_caller=not settings["detached"])
        relay.install()

        call = None
        relay.is_initializing = True
        try:
            with _script.loaded(settings["script"], relay):
                _replay.start(settings["steps"])
                if initializer:
                    call = _load_call(initializer)
                    _initialize(*call)
        except BaseException as error:
            self._broken = error, call is not None
        relay.is_initializing = False

    def call(self, *args: Any) -> list[object]:
        if isinstance(args[0], dict):
            return self._run_chunk(Loop(args[0]))

        start = time.perf_counter_ns()
        answer = _kept.seal(self._run_as(*args))
        answer.insert(0, (time.perf_counter_ns() - start) // 1000)

        if self._mappings:
            self._mappings.announce()
        if answer[1] == RETURNED and (report := self._inventory.take_report()):
            answer.append(report)

        self._calls_left -= 1
        if not self._calls_left:
            _retire()
        return answer

    def _run_chunk(self, loop: Loop) -> list[object]:
        start = time.perf_counter()
        if self._broken:
            loop.error, loop.is_loaded = self._broken
        else:
            loop.run(_load_call, _encode, self._result_path())

        last = self._take_last_answer(loop)
        pickled = _base64(pickle.dumps((loop.values, loop.encoded)))
        earlier: list[Any] = [RETURNED, pickled, len(loop.values)]

        seconds = time.perf_counter() - start
        earlier.insert(0, int((seconds - loop.last_seconds) * 1e6))
        last.insert(0, int(loop.last_seconds * 1e6))
        if not isinstance(last, _Failure):
            return [earlier, last]

        failure = _Failure([earlier, last])
        failure.scagent_failure = last.scagent_failure
        return failure

    def _take_last_answer(self, loop: Loop) -> list[Any]:
        if isinstance(loop.error, _Unwritten):
            raise loop.error
        if loop.error is not None:
            outcome = BROKEN if self._broken else RAISED
            return _fail(outcome, loop.error, loop.is_loaded)

        plain = _base64(pickle.dumps(loop.values.pop()))
        answer = [RETURNED, loop.encoded.pop(len(loop.values), plain)]
        if report := self._inventory.take_report():
            answer.append(report)
        return answer

    def _result_path(self) -> str | None:
        name = os.environ.get(RESULT_FILE)
        return name and self._directory + name

    def _run_as(self, index: int, position: int, *segments: Any) -> list[Any]:
        """Runs a call with its own SCAGENT_INDEX and SCAGENT_TASK_ID.

        opaque.TaskOfCall, in the Go code, parses the id.
        """
        task_id = os.environ[TASK_ID]
        task_index = os.environ[INDEX]

        os.environ[INDEX] = str(index)
        if position:
            os.environ[TASK_ID] = f"{task_id}-{position}"

        try:
            return self._run(segments)
        finally:
            # Restore both, or the agent's loop.py would notice a change and
            # set all variables again.
            os.environ[TASK_ID] = task_id
            os.environ[INDEX] = task_index

    def _run(self, segments: tuple[Any, ...]) -> list[Any]:
        if self._broken:
            return _fail(BROKEN, *self._broken)

        if self._is_like_loky:
            _state.expire_globals()

        is_loaded = False
        path = self._result_path()
        try:
            function, args, kwargs = _load_call(segments)
            is_loaded = True
            _replay.check()

            value = function(*args, **kwargs)
            _replay.check()  # the function may have imported more modules
            return [RETURNED, _encode(value, path)]
        except _Unwritten:
            raise
        except BaseException as error:
            return _fail(RAISED, error, is_loaded)


def call_args(index: int, segments: Iterable[object]) -> list[object]:
    """Returns the arguments for Worker.call, outside a group."""
    return [index, 0, *segments]


def _retire() -> None:
    """Makes the agent replace this process, by closing sys.stdout.

    A worker stops a process that can no longer print.
    """
    with contextlib.suppress(Exception):
        sys.stdout.flush()

    sys.stdout = io.TextIOWrapper(io.BytesIO())
    sys.stdout.close()


def _fail(outcome: str, error: BaseException, is_loaded: bool) -> _Failure:
    explain_missing_memory(error)
    explain_refused_write(error)
    failure = _Failure(_describe(outcome, error))
    *_, trace, summary = failure

    has_started = is_loaded or not isinstance(error, ImportError)
    failure.scagent_failure = " ".join(summary.split()), has_started

    with contextlib.suppress(Exception):  # the function may have closed stderr
        sys.stderr.flush()
        with open(2, "wb", closefd=False) as stderr:
            stderr.write((TRACEBACK_HEAD + trace).encode(errors="replace"))
    return failure


def _load_call(segments: Sequence[Any]) -> Any:
    """Unpickles a call into (function, args, kwargs), and applies settings.

    The pickled tuple may begin with a snapshot of the script's settings.
    """
    call = _load_with_futures(segments)[-3:]
    if len(call) == 1:  # just the arguments, from _rows
        call = _preamble.function(), call[0], {}

    _settings.apply()
    return call


def _load_with_futures(segments: Sequence[Any]) -> Any:
    """Unpickles segments, filling in the values of future arguments.

    If the last segment is a list, it is the pickle of those values.
    """
    if isinstance(segments[-1], str):
        return _state.load(segments)

    try:
        _state.arguments.update(_state.load(segments[-1]))
        return _state.load(segments[:-1])
    finally:
        _state.arguments.clear()


def run_chunk(function: Callable[..., Any], rows: list[Any]) -> list[Any]:
    return [function(*row) for row in rows]


def run_batch(calls: list[Call], nesting_level: int) -> list[Any]:
    """Runs a joblib batch. Nested loops get the same backends as in loky.

    The caller's backend isn't sent, because a worker may lack joblib.
    """
    context = contextlib.nullcontext()
    if joblib := sys.modules.get("joblib"):
        name = "threading" if nesting_level == 1 else "sequential"
        context = joblib.parallel_backend(
            name, n_jobs=None, nesting_level=nesting_level
        )

    with context:
        return [function(*args, **kwargs) for function, args, kwargs in calls]


def run_initializers(calls: list[Call]) -> None:
    for call in calls:
        _initialize(*call)


def _initialize(function: Any, args: Any, kwargs: Any) -> None:
    """Runs the initializer, and protects the globals that it assigns.

    Pinning them keeps the caller's values from overwriting them.
    """
    main = vars(_state.module("__main__"))
    namespaces = [main, getattr(function, "__globals__", main)]
    snapshots = [dict(namespace) for namespace in namespaces]

    function(*args, **kwargs)

    for namespace, before in zip(namespaces, snapshots):
        for name, value in list(namespace.items()):
            if name not in before or before[name] is not value:
                _state.pin(namespace.get("__name__", ""), name, value)


def _describe(outcome: str, error: BaseException) -> list[str]:
    frames = error.__traceback__ and error.__traceback__.tb_next
    lines = traceback.format_exception(type(error), error, frames)
    summary = traceback.format_exception_only(type(error), error)

    pickled = _try_encode(error) or _try_encode(_Simplified(error))
    return [outcome, pickled, "".join(lines), "".join(summary).strip()]


class _Simplified:
    """Unpickles as the exception, with a repr for each unpicklable part."""

    def __init__(self, error: BaseException) -> None:
        self._error = error

    def __reduce__(self) -> tuple[Any, ...]:
        def simplify(part: object) -> object:
            return part if _try_encode(part) else repr(part)

        args = tuple(map(simplify, self._error.args))
        state = {name: simplify(v) for name, v in vars(self._error).items()}
        return make_exception, (type(self._error), args), state


def _try_encode(value: object) -> str:
    try:
        return str(_encode(value, None))
    except Exception:
        return ""


def _encode(value: object, path: str | None) -> str | list[int]:
    if type(value) in SCALARS:
        return _base64(pickle.dumps(value))

    sink = Sink(max_buffers=sys.maxsize if path else 0)
    pickler = _ResultPickler(sink, buffer_callback=sink.offer)
    pickler.tokens = set()
    pickler.dump(value)

    size = sum(map(len, sink.chunks + sink.buffers))
    if path and size >= MIN_BUFFER_BYTES:
        try:
            has_stayed = _kept.keep(_kept.Value(sink.chunks, sink.buffers))
            if not has_stayed:
                _files.write_result(path, sink.chunks, sink.buffers)
            return list(pickler.tokens)
        except OSError as error:
            with contextlib.suppress(OSError):
                os.remove(path)

            # Return the result inline instead. If the disk is full, the agent
            # then frees space or moves the task.
            if size <= MAX_RESULT_BYTES:
                return _encode(value, None)
            raise _Unwritten(f"cannot store the result: {error}") from None

    if size > MAX_RESULT_BYTES:
        raise ValueError(f"The value exceeds {MAX_RESULT_BYTES >> 20} MiB.")
    return _base64(b"".join(sink.chunks))


def _base64(data: bytes) -> str:
    return binascii.b2a_base64(data, newline=False).decode()


class _ResultPickler(cloudpickle.CloudPickler):  # type: ignore[misc]
    tokens: set[int]  # the tokens that the pickle refers to
    is_detached = False

    def reducer_override(self, obj: Any) -> Any:
        if id(obj) in _state.tokens and self.is_detached:
            return _state.original, (_state.tokens[id(obj)], _portable(obj))

        # Refer to the caller's class by its token. Pickled by value, it would
        # overwrite the methods of the original.
        if id(obj) in _state.tokens:
            self.tokens.add(_state.tokens[id(obj)])
            return _state.original, (_state.tokens[id(obj)],)

        if isinstance(obj, BaseException) and self._has_default_pickle(obj):
            return make_exception, (type(obj), obj.args), vars(obj)
        return super().reducer_override(obj)

    def _has_default_pickle(self, error: BaseException) -> bool:
        cls = type(error)
        if cls in self.dispatch_table:
            return False

        return (
            cls.__reduce__ is BaseException.__reduce__
            and cls.__reduce_ex__ is BaseException.__reduce_ex__
        )


@functools.cache
def _portable(obj: Any) -> _state.Portable:
    """Returns a class's or sentinel's name and pickle, for a detached job.

    A process other than the caller can't resolve its token, and needs these.
    """
    pickled = b""
    with contextlib.suppress(Exception):
        pickled = cloudpickle.dumps(obj)
    if len(pickled) > MAX_CLASS_BYTES:
        pickled = b""

    if isinstance(obj, type):
        return obj.__module__, obj.__qualname__, pickled
    if isinstance(obj, _state.SENTINELS):
        return obj.__module__, obj.__name__, b""
    return "", "", pickled


def make_exception(cls: Any, args: tuple[Any, ...]) -> Any:
    """Rebuilds an exception, even if its __init__ does not accept its args."""
    with contextlib.suppress(Exception):
        error = cls(*args)
        error.args = args  # __init__ may have formatted them again
        return error

    builtin = next(c for c in cls.__mro__ if c.__module__ == "builtins")
    error = builtin.__new__(cls, *args)
    builtin.__init__(error, *args)
    return error
