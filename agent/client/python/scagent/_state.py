"""The state of a worker process. Pickles from the caller call into it.

cloudpickle gives each function a private copy of its globals, and resets a
class each time it arrives. That would discard caches and the work of the
initializer. Here the functions of a module share one namespace, and a global
or a class is assigned only if its version on the caller has changed.
"""

from __future__ import annotations

import binascii
import collections
import functools
import io
import os
import pickle
import types
from collections.abc import Iterable
from typing import Any, Callable, NamedTuple

# A segment of a pickle is base64, or the name of an input with this prefix.
FILE_PREFIX = ".scagent-part-"
MAX_DEFINITIONS = 256
MAX_CACHE_BYTES = 256 << 20

Setter = Callable[[Any, Any], object]
Assignment = Callable[[], None]


class _Loaded(NamedTuple):
    value: Any
    assignments: list[Assignment]
    size_bytes: int


# The tokens by which the caller knows its classes and sentinels, by their id.
tokens: dict[int, int] = {}

_classes: dict[int, tuple[bytes, type]] = {}
_versions: dict[tuple[str, str], bytes] = {}
_pinned: set[tuple[str, str]] = set()
_definitions: collections.OrderedDict[bytes, _Loaded]
_definitions = collections.OrderedDict()
_recordings: list[list[Assignment]] = []


def load(segments: Iterable[str]) -> Any:
    return _unpickle(b"".join(map(_read, segments)))


def _unpickle(data: bytes) -> Any:
    """Returns the last object of a series of pickles with a common memo."""
    file = io.BytesIO(data)
    unpickler = pickle.Unpickler(file)
    while True:
        value = unpickler.load()
        if file.tell() == len(data):
            return value


def _read(segment: str) -> bytes:
    if not segment.startswith(FILE_PREFIX):
        return binascii.a2b_base64(segment)

    # The initializer may have changed the current directory.
    path = os.path.join(os.environ["SCAGENT_WORKDIR"], segment)
    with open(path, "rb") as file:
        return file.read()


def definition(key: bytes, segments: list[str]) -> Any:
    """Returns a function or class, which is unpickled only once."""
    if key not in _definitions:
        data = b"".join(map(_read, segments))
        _make_room(len(data))

        _recordings.append([])
        try:
            value = _unpickle(data)
        finally:
            assignments = _recordings.pop()
        _definitions[key] = _Loaded(value, assignments, len(data))

    _definitions.move_to_end(key)
    loaded = _definitions[key]

    # Another call may have brought other versions of its globals.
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
    """Returns the module of the functions that arrive by value."""
    return types.ModuleType(name)


def namespace(name: str, attributes: dict[str, Any]) -> dict[str, Any]:
    variables = vars(module(name))
    variables.update(attributes)
    return variables


@functools.cache
def sentinel(token: int) -> object:
    value = object()
    tokens[id(value)] = token
    return value


def original(token: int) -> Any:
    """Stands for an object of the caller, which replaces this function."""
    raise pickle.UnpicklingError("only the caller can load this result")


def cached(function: Any, parameters: dict[str, Any]) -> Any:
    return functools.lru_cache(**parameters)(function)


def pin(module_name: str, name: str, value: object) -> None:
    """Assigns a global that no value of the caller replaces."""
    setattr(module(module_name), name, value)
    _pinned.add((module_name, name))


def set_function(function: Any, state: tuple[Any, ...]) -> None:
    setter, inner_state, module_name, variables = state
    setter(function, inner_state)
    _assign(functools.partial(_set_globals, module_name, variables))


def set_class(cls: type, state: tuple[Any, ...]) -> None:
    _assign(functools.partial(_set_attributes, cls, *state))


def _assign(assignment: Assignment) -> None:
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
