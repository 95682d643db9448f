"""The state of a worker process. Pickles from the caller call into it.

cloudpickle gives each function a private copy of its globals, and resets a
class each time it is unpickled. That would discard caches and the work of the
initializer. Here the functions of a module share one namespace, and a global
or a class is assigned only if its version (its hash) in the caller has
changed.
"""

from __future__ import annotations

import binascii
import builtins
import collections
import functools
import os
import pickle
import sys
import types
from collections.abc import Sequence
from typing import Any, Callable, NamedTuple

from . import _files, _kept, _lazy

_lazy.register()

# The built-in type of Python 3.15, in a tuple that is empty before that.
SENTINELS: tuple[Any, ...] = ()
if sys.version_info >= (3, 15):
    SENTINELS = (builtins.sentinel,)

# A segment of a pickle is base64, or the name of an input with this prefix.
FILE_PREFIX = ".scagent-part-"

# This marker separates a pickle's segments from its out-of-band buffers.
BUFFERS = "|"
MAX_DEFINITIONS = 256
MAX_CACHE_BYTES = 256 << 20

# The name under which import_main loads the script, as multiprocessing does.
LOADED_MAIN = "__mp_main__"

Setter = Callable[[Any, Any], object]
Assignment = Callable[[], None]
Portable = tuple[str, str, bytes]  # a module, a qualified name and a pickle


class _Loaded(NamedTuple):
    value: Any
    assignments: list[Assignment]
    size_bytes: int


# Maps the id of a class or sentinel in this process to its token, the number
# by which the caller identifies the original.
tokens: dict[int, int] = {}

# The values of the current call's future arguments, by their number.
arguments: dict[int, object] = {}

# The contents of input files that were sent in the current group's preamble.
inline_files: dict[str, bytes] = {}

_classes: dict[int, tuple[bytes, type]] = {}
_versions: dict[tuple[str, str], bytes] = {}
_pinned: set[tuple[str, str]] = set()
_definitions: collections.OrderedDict[bytes, _Loaded]
_definitions = collections.OrderedDict()
_recordings: list[list[Assignment]] = []


class _TableUnpickler(pickle.Unpickler):
    objects: Sequence[object]

    def persistent_load(self, position: int) -> object:
        return self.objects[position]


def load(segments: Sequence[str]) -> Any:
    """Loads a series of pickles that share a memo, and returns the last."""
    if len(segments) == 1 and not segments[0].startswith(FILE_PREFIX):
        return pickle.loads(binascii.a2b_base64(segments[0]))
    return _load_series(segments, ())


def load_with_table(table: tuple[Any, Any], segments: Sequence[str]) -> Any:
    """Like load, for pickles that refer to a _references.Table by position."""
    _, objects = table
    return _load_series(segments, objects)


def _load_series(segments: Sequence[str], objects: Sequence[object]) -> Any:
    end = segments.index(BUFFERS) if BUFFERS in segments else len(segments)
    file = _files.joined(map(_read, segments[:end]))
    unpickler = _TableUnpickler(file, buffers=map(_read, segments[end:][1:]))
    unpickler.objects = objects

    while True:
        value = unpickler.load()
        if not file.peek(1):
            return value


def _read(segment: str) -> _files.Chunk:
    if segment in inline_files:
        return inline_files[segment]
    if segment.startswith(FILE_PREFIX):
        return _files.private_view(path_of(segment))
    return binascii.a2b_base64(segment)


def _size(segment: str) -> int:
    if segment in inline_files:
        return len(inline_files[segment])
    if segment.startswith(FILE_PREFIX):
        return os.path.getsize(path_of(segment))
    return len(segment)


def path_of(name: str) -> str:
    # The function may have changed the current directory.
    return os.path.join(os.environ["SCAGENT_WORKDIR"], name)


def argument(number: int) -> object:
    """Returns the value of a future that was passed as an argument."""
    return arguments[number]


class ResultUnpickler(pickle.Unpickler):
    originals: dict[int, object]

    def find_class(self, module: str, name: str) -> Any:
        if module == LOADED_MAIN:
            module = "__main__"

        found = super().find_class(module, name)
        if found is original:
            return functools.partial(_find_original, self.originals)
        return found


def _find_original(
    originals: dict[int, object], token: int, portable: Portable | None = None
) -> object:
    if portable and token not in originals:
        originals[token] = _substitute(*portable)
    return originals[token]


def _substitute(module_name: str, qualname: str, pickled: bytes) -> object:
    """Returns this process's class or sentinel of that name, or a copy."""
    found: object = sys.modules.get(module_name)
    for name in qualname.split("."):
        found = getattr(found, name, None)

    if isinstance(found, (type, *SENTINELS)):
        return found
    if not pickled:
        raise pickle.UnpicklingError(
            f"Can't load the result without {qualname}. "
            "Define or import it in this program."
        )
    return pickle.loads(pickled)


def load_result(name: str, originals: dict[int, object]) -> Any:
    """Returns the result of another call, from this process or an input."""
    value = _kept.take(name.removeprefix(FILE_PREFIX))
    if not value:
        pickled, *buffers = _files.map_result(path_of(name))
        value = _kept.Value([pickled], [*buffers])

    file = _files.joined(value.pickled)
    unpickler = ResultUnpickler(file, buffers=value.buffers)
    unpickler.originals = originals
    return unpickler.load()


def definition(key: bytes, segments: list[str]) -> Any:
    """Returns a function or class, which is unpickled only once."""
    if key not in _definitions:
        size_bytes = sum(map(_size, segments))
        _make_room(size_bytes)

        _recordings.append([])
        try:
            value = load(segments)
        finally:
            assignments = _recordings.pop()
        _definitions[key] = _Loaded(value, assignments, size_bytes)

    _definitions.move_to_end(key)
    loaded = _definitions[key]

    # Replay the assignments, because another call may have installed other
    # versions of the same globals.
    for assignment in loaded.assignments:
        assignment()
    return loaded.value


def _make_room(size_bytes: int) -> None:
    total = size_bytes + sum(d.size_bytes for d in _definitions.values())
    while _definitions:
        if len(_definitions) < MAX_DEFINITIONS and total <= MAX_CACHE_BYTES:
            return
        total -= _definitions.popitem(last=False)[1].size_bytes


@functools.cache
def module(name: str) -> types.ModuleType:
    """Returns the module that holds the globals of by-value functions."""
    return types.ModuleType(name)


def namespace(name: str, attributes: dict[str, Any]) -> dict[str, Any]:
    variables = vars(module(name))
    variables.update(attributes)
    return variables


@functools.cache
def sentinel(token: int, name: str | None = None, text: str = "") -> object:
    """Returns the stand-in for a plain object, or for a named sentinel."""
    value: Any = object()
    if name is not None:
        value = SENTINELS[0](name, repr=text)
        value.__module__ = "__main__"

    tokens[id(value)] = token
    return value


def original(token: int, portable: Portable | None = None) -> Any:
    """Marks a reference to one of the caller's objects in a pickled result.

    ResultUnpickler replaces this function with a lookup of the token.
    """
    raise pickle.UnpicklingError("only the caller can load this result")


def cached(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def pin(module_name: str, name: str, value: object) -> None:
    """Assigns a global, and keeps the caller's values from replacing it."""
    setattr(module(module_name), name, value)
    _pinned.add((module_name, name))


def pinned_in(module_name: str) -> dict[str, object]:
    variables = vars(module(module_name)).items()
    return {n: v for n, v in variables if (module_name, n) in _pinned}


def expire_versions() -> None:
    """Makes the next call assign all globals that it brings along."""
    _versions.update(dict.fromkeys(_versions, b""))


def expire_globals() -> None:
    """Makes the next call unpickle its functions, classes and globals afresh.

    Pinned globals stay. So do the old values of the caller's globals until
    they are sent again, because a pinned object's methods may use them.
    """
    _definitions.clear()
    _classes.clear()
    expire_versions()

    variables = vars(module("__main__"))
    for name in list(variables):
        key = "__main__", name
        is_from_call = key not in _versions and key not in _pinned
        if is_from_call and not name.startswith("__"):
            del variables[name]


def set_function(function: Any, state: tuple[Any, ...]) -> None:
    setter, inner_state, module_name, variables = state
    setter(function, inner_state)
    assign(functools.partial(_set_globals, module_name, variables))


def set_class(cls: type, state: tuple[Any, ...]) -> None:
    assign(functools.partial(_set_attributes, cls, *state))


def assign(assignment: Assignment) -> None:
    """Makes an assignment now, and whenever its definition is used again."""
    assignment()
    if _recordings:
        _recordings[-1].append(assignment)


def _set_globals(
    module_name: str, variables: list[tuple[str, bytes, object]]
) -> None:
    for name, version, value in variables:
        key = module_name, name
        if _versions.get(key) != version and key not in _pinned:
            setattr(module(module_name), name, value)
            _versions[key] = version


def _set_attributes(
    cls: type, setter: Setter, state: object, token: int, version: bytes
) -> None:
    if _classes.get(token) != (version, cls):
        setter(cls, state)
        _classes[token] = version, cls
        tokens[id(cls)] = token
