"""Hashes functions, classes and globals, to detect when they change.

A value's hash is called its version.
"""

from __future__ import annotations

import builtins
import contextlib
import functools
import hashlib
import importlib
import pickle
import sys
import types
from typing import Any, Callable

import cloudpickle

from . import _lazy, _script, _state
from ._bytecode import globals_in
from ._hints import Hints

CachedFunction = type(functools.cache(len))
DEFINITION_TYPES = (types.FunctionType, type, CachedFunction)
DICTS: tuple[Any, ...] = dict, getattr(builtins, "frozendict", dict)

Global = tuple[str, str]  # a module name and a variable name


def is_importable(definition: Any) -> bool:
    """Reports whether a worker can find a function or class by its name."""
    module = definition.__module__
    if module in ("__main__", "builtins"):
        return bool(module == "builtins")

    if is_patch(definition):
        return False

    found = sys.modules.get(module)
    for name in getattr(definition, "__qualname__", "").split("."):
        found = getattr(found, name, None)
    return found is definition


def is_own_sentinel(obj: Any) -> bool:
    """Reports whether obj is a sentinel that the script has created."""
    return type(obj) in _state.SENTINELS and obj.__module__ == "__main__"


def is_patch(obj: Any) -> bool:
    """Reports whether a script's function has the name of another module's.

    functools.wraps does that. A worker would find the original by that name.
    """
    if not issubclass(type(obj), types.FunctionType):
        return False

    owner = obj.__globals__.get("__name__")
    return bool(owner == "__main__" and obj.__module__ != owner)


def module_of(function: types.FunctionType) -> str | None:
    """Returns the name of the module that owns the function's globals.

    Returns None if they don't belong to any imported module.
    """
    name: str = function.__globals__.get("__name__", "")
    variables = getattr(sys.modules.get(name), "__dict__", None)
    return name if variables is function.__globals__ else None


def globals_of(function: types.FunctionType) -> dict[str, object]:
    """Returns the globals that the code of a function uses."""
    _, names = _inspect(function.__code__, function.__code__.co_filename)
    variables = function.__globals__
    return {name: variables[name] for name in names if name in variables}


def closure_of(function: types.FunctionType) -> list[object]:
    values = []
    for cell in function.__closure__ or ():
        with contextlib.suppress(ValueError):  # the cell is empty
            values.append(cell.cell_contents)
    return values


class BasePickler(cloudpickle.CloudPickler):  # type: ignore[misc]
    """Extends cloudpickle to type hints and to the caches of functools.

    The contents of the caches aren't pickled.
    """

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._hints = Hints(is_importable)

    def reducer_override(self, obj: Any) -> Any:
        cls = type(obj)
        if cls is CachedFunction and not is_importable(obj):
            return _state.cached, (obj.__wrapped__, obj.cache_parameters())
        if cls is functools.cached_property:
            return cls, (obj.func,), {"attrname": obj.attrname}

        # cloudpickle doesn't know a module with a class of its own, as mpmath.
        if types.ModuleType in cls.__mro__[1:]:
            if sys.modules.get(obj.__name__) is obj:
                return importlib.import_module, (obj.__name__,)

        if issubclass(cls, types.FunctionType) and not is_importable(obj):
            obj = self._hints.guard_function(obj)
        if is_patch(obj):
            return self._dynamic_function_reduce(obj)

        reduced = self._hints.reduce(obj) or super().reducer_override(obj)
        if issubclass(cls, type) and is_by_value(reduced):
            self._hints.guard_class(obj, reduced[2][0])
        return reduced

    def _dynamic_function_reduce(self, function: types.FunctionType) -> Any:
        reduced = super()._dynamic_function_reduce(function)
        if _lazy.LazyImport:
            slots = reduced[2][1]
            slots["_cloudpickle_submodules"] += _lazy.submodules_for(
                function.__code__, slots["__globals__"]
            )
        return reduced


class Versions:
    """The versions of values at one moment. Each value is hashed once."""

    def __init__(
        self, script: _script.Script | None, stand_in: Callable[[Any], object]
    ) -> None:
        self._script = script
        self._stand_in = stand_in
        self._known: dict[int, tuple[object, _Hash]] = {}

    def clear(self) -> None:
        self._known.clear()

    def of(self, value: object) -> bytes:
        """Hashes a value without the globals that its functions use."""
        return self._hash(value).digest()

    def with_globals(self, value: object) -> bytes:
        """Hashes a value and all globals that it can reach."""
        digest = hashlib.sha256()
        seen = set()
        pending = [value]
        while pending:
            hashed = self._hash(pending.pop())
            digest.update(hashed.digest())
            for key, variable in hashed.globals.items():
                if key not in seen:
                    seen.add(key)
                    digest.update(key[1].encode())
                    pending.append(variable)
        return digest.digest()

    def _hash(self, value: object) -> _Hash:
        if id(value) not in self._known:
            hashed = _Hash()
            _HashPickler(hashed, self._script).dump(self._stand_in(value))
            self._known[id(value)] = value, hashed
        return self._known[id(value)][1]


class _Hash:
    """A file object that hashes a pickle. It also lists omitted globals."""

    def __init__(self) -> None:
        self.globals: dict[Global, object] = {}
        self._sha = hashlib.sha256()

    def write(self, chunk: Any) -> None:
        if isinstance(chunk, pickle.PickleBuffer):
            chunk = chunk.raw()
        self._sha.update(chunk)

    def digest(self) -> bytes:
        return self._sha.digest()[:16]


class _HashPickler(BasePickler):
    """Pickles a value for hashing only, which is faster than cloudpickle.

    The output can't be loaded.
    """

    def __init__(self, hashed: _Hash, script: _script.Script | None) -> None:
        super().__init__(hashed)
        self._globals = hashed.globals
        self._script = script

    def reducer_override(self, obj: Any) -> Any:
        if obj is tuple:
            return NotImplemented
        if type(obj) is object or is_own_sentinel(obj):
            return tuple, (id(obj),)
        if self._script and (named := reduce_by_name(obj, self._script)):
            return named
        if isinstance(obj, types.FunctionType) and not is_importable(obj):
            return tuple, (), self._describe(obj)

        reduced = super().reducer_override(obj)
        if isinstance(obj, type) and is_by_value(reduced):
            # pickle adds this attribute when it first sees an instance.
            reduced[2][0].pop("__slotnames__", None)
        return reduced

    def _describe(self, function: types.FunctionType) -> list[object]:
        code = function.__code__
        digest, _ = _inspect(code, code.co_filename)
        module = module_of(function)
        parts: list[object] = [
            digest,
            module,
            function.__name__,
            function.__defaults__,
            function.__kwdefaults__,
            function.__dict__,
            closure_of(function),
        ]

        for name, value in globals_of(function).items():
            if module:
                self._globals[module, name] = value
            else:
                parts.append((name, value))
        return parts


def reduce_by_name(obj: Any, script: _script.Script) -> Any:
    """Returns a __reduce__ value that looks obj up in the loaded script.

    Returns None if the script's top-level code doesn't define obj.
    """
    if issubclass(type(obj), DEFINITION_TYPES) and script.defines(obj):
        return _script.find, (obj.__qualname__,)
    if is_own_sentinel(obj) and script.defines(obj):
        return _script.find, (obj.__name__,)
    return None


def is_by_value(reduced: Any) -> bool:
    """Reports whether cloudpickle reduced a function or class by value."""
    return isinstance(reduced, tuple) and len(reduced) == 6


@functools.lru_cache(maxsize=4096)
def _inspect(code: types.CodeType, file: str) -> tuple[bytes, list[str]]:
    """Returns the hash of code, and the names of the globals that it uses.

    The file is part of the cache key, because equal code may be in two files.
    """
    names = globals_in(code)
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            names.update(_inspect(constant, file)[1])
    return hashlib.sha256(cloudpickle.dumps(code)).digest(), sorted(names)
