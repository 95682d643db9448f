"""Pickles calls and unpickles their results. _state is the worker's side."""

from __future__ import annotations

import binascii
import contextlib
import dataclasses
import functools
import io
import mmap
import os
import pickle
import sys
import types
from collections.abc import Iterable
from concurrent.futures import Future
from typing import IO, Any, Callable

import cloudpickle

from . import _hostbound, _memmaps, _state
from ._culprit import explain
from ._dask_worker import checked_store, is_store
from ._files import read_buffers
from ._identity import (
    Opaque,
    Repeated,
    choose_forms,
    entangled_in,
    frozen_form,
)
from ._modules import Modules
from ._notices import Notices
from ._outside import OutsidePaths
from ._references import Table, WithTable, table_of
from ._script import Script
from ._segments import LARGE_BYTES, Cutter
from ._settings import Settings
from ._shared import Shared, is_random_generator
from ._sink import Sink
from ._spool import File, Spool
from ._versions import (
    DEFINITION_TYPES,
    BasePickler,
    Versions,
    is_by_value,
    is_importable,
    is_own_sentinel,
    module_of,
    reduce_by_name,
)

# A pickled function or class up to this size is cheaper to repeat in each call
# than to send as a file.
INLINE_DEFINITION_BYTES = 4 << 10
MAX_DEFINITIONS = 256


@dataclasses.dataclass
class Definition(Opaque):
    """A pickled function or class. A worker process unpickles it once."""

    key: bytes
    segments: list[str]
    name: str = ""

    def __reduce__(self) -> tuple[Any, ...]:
        return _state.definition, (self.key, self.segments)


@dataclasses.dataclass(eq=False, repr=False)
class Pickled(Opaque):
    """A value pickled for workers. A call that gets it receives the value."""

    codec: Codec
    segments: list[str]
    files: set[File]
    futures: dict[int, Future[Any]]  # keyed by the number for _state.argument

    # Further fields for the message of a call.
    about: dict[str, Any] = dataclasses.field(default_factory=dict)

    name: str = ""  # the name, if the value is a callable
    has_generator: bool = False  # whether that callable has a random generator

    # The segments of the functions and classes that the value refers to.
    nested: set[str] = dataclasses.field(default_factory=set)

    def contains(self, data: bytes) -> bool:
        """Searches the pickle, whose files must not have been uploaded yet."""
        segments = {*self.segments, *self.nested} - {_state.BUFFERS}
        return any(_contains(segment, data) for segment in segments)

    def __reduce__(self) -> tuple[Any, ...]:
        raise pickle.PicklingError(
            "The result of put() can only be passed as an argument, and only "
            "to the executor that created it."
        )


@dataclasses.dataclass
class ResultInput(Opaque):
    """A placeholder for another call's result, which is an input file."""

    name: str
    tokens: list[int]


class Decoder:
    """Unpickles the results of one executor or job."""

    def __init__(self) -> None:
        self.notices = Notices()
        # The classes and sentinels that results may refer to, by their token.
        self.originals: dict[int, object] = {}

    def decode(self, text: str) -> Any:
        data = binascii.a2b_base64(text)
        # Only a pickle that refers to _state.original or to the loaded script
        # needs ResultUnpickler, which is slower.
        if b"original" not in data and b"__mp_main__" not in data:
            return pickle.loads(data)
        return self._load(io.BytesIO(data), [])

    def decode_file(self, path: str) -> Any:
        with open(path, "rb") as file:
            return self._load(file, read_buffers(file))

    def _load(self, file: IO[bytes], buffers: list[bytearray]) -> Any:
        unpickler = _state.ResultUnpickler(file, buffers=buffers)
        unpickler.originals = self.originals
        return unpickler.load()


class Codec(Decoder):
    """Pickles the calls and unpickles the results of an executor.

    It is thread-safe.
    """

    def __init__(self, spool: Spool, modules: Modules) -> None:
        super().__init__()
        self.modules = modules
        self.notices.reports_losses = True
        self.settings = Settings(self.notices.once)
        self.outside: OutsidePaths | None = None
        self.script: Script | None = None
        self.shared = Shared()

        self._call_cutter = Cutter(spool, LARGE_BYTES)
        self._definition_cutter = Cutter(spool, INLINE_DEFINITION_BYTES)
        self._definitions: dict[bytes, Definition] = {}

    def encode(self, function: object, args: Any, kwargs: Any) -> Pickled:
        if self.outside:
            self.outside.check((function, *args, *kwargs.values()))

        try:
            parts = [self._freeze_definition(function), *args, kwargs or ()]
            entangled = entangled_in(parts)
            callee, *values, _ = choose_forms(parts, entangled)

            call: tuple[object, ...] = callee, tuple(values), kwargs
            if snapshot := self.settings.snapshot:
                call = snapshot, *call

            if entangled and all(part.is_constant for part in entangled):
                return self._pickle_with_table(call, entangled)
            return self.pickle(call)
        except Exception as error:
            explain(error, (function, args, kwargs), self.pickle)
            raise

    def pickle(self, value: object) -> Pickled:
        return self._pickle_by(CallPickler, value)

    def pickle_setting(self, value: object) -> Pickled:
        return self._pickle_by(_SettingPickler, value)

    def versions(self) -> Versions:
        return Versions(self.script, self.shared.stand_in)

    def _pickle_by(self, pickler: Callable[..., Any], value: Any) -> Pickled:
        pickled = Pickled(self, [], set(), {})
        versions = self.versions()
        new_pickler = functools.partial(pickler, versions, pickled)
        pickled.segments = self._call_cutter.cut(value, new_pickler)
        pickled.files.update(_files(pickled.segments))
        return pickled

    def _pickle_with_table(
        self, call: object, entangled: list[Repeated]
    ) -> Pickled:
        table = table_of(entangled, self.pickle)
        own = self._pickle_by(functools.partial(_TablePickler, table), call)

        pickled = self.pickle(WithTable(table, own.segments))
        pickled.files.update(own.files)
        pickled.futures.update(own.futures)
        return pickled

    def freeze(self, function: object) -> Any:
        """Pickles a function or class now, for any number of calls.

        Importable ones, and other callables, are returned unchanged.
        """
        if _is_definition(function):
            return self.define(function, self.versions())
        return function

    def _freeze_definition(
        self, function: object, is_constant: bool = False
    ) -> Any:
        """Freezes a function, and wraps it in a Repeated if it is a closure.

        That preserves the identity of objects that it shares with arguments.
        """
        frozen = self.freeze(function)
        if frozen is not function and getattr(function, "__closure__", None):
            return Repeated(function, frozen, is_constant)
        return frozen

    def freeze_any(self, function: object, is_constant: bool) -> Any:
        """Pickles any callable now, for any number of calls.

        A callable object may have state, like the bound method of a model, so
        each call unpickles its own copy. See Repeated for is_constant.
        """
        if self.outside:
            self.outside.check([function])

        if is_stateless(function):
            return self._freeze_definition(function, is_constant)

        pickled = self._pickle_by(_CallablePickler, function)
        pickled.name = name_of(function)
        return Repeated(function, pickled, is_constant)

    def define(self, value: object, versions: Versions) -> Definition:
        key = versions.with_globals(value)
        definition = self._definitions.get(key)
        if definition:
            return definition

        new_pickler = functools.partial(_Pickler, self, versions)
        segments = self._definition_cutter.cut(value, new_pickler)
        definition = Definition(key, segments, name_of(value))

        if len(self._definitions) >= MAX_DEFINITIONS:
            self._definitions.clear()
        self._definitions[key] = definition
        return definition


def is_stateless(function: object) -> bool:
    """Reports whether Codec.freeze would notice any change to a callable."""
    if issubclass(type(function), DEFINITION_TYPES):
        return _is_definition(function) or not _has_modules_by_value()
    return isinstance(getattr(function, "__self__", None), types.ModuleType)


def name_of(function: Any) -> str:
    """Returns the name that task listings show for a function's calls."""
    function = frozen_form(function)
    if type(function) in (Definition, Pickled):
        return str(function.name)
    if isinstance(function, functools.partial):
        return name_of(function.func)

    name = type(function).__name__
    with contextlib.suppress(Exception):
        name = str(function.__name__)
        if name == "<lambda>":
            name = f"lambda in line {function.__code__.co_firstlineno}"
    return name


def _has_modules_by_value() -> bool:
    """Reports whether register_pickle_by_value of cloudpickle was used."""
    module = cloudpickle.cloudpickle
    return bool(getattr(module, "list_registry_pickle_by_value", set)())


def _is_definition(value: object) -> bool:
    if not issubclass(type(value), DEFINITION_TYPES):
        return False
    return not is_importable(value)


def _files(segments: list[str]) -> Iterable[File]:
    return [s for s in segments if isinstance(s, File)]


def _contains(segment: str, data: bytes) -> bool:
    if not isinstance(segment, File):
        return data in binascii.a2b_base64(segment)

    with open(segment.path, "rb") as file:
        with mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as contents:
            return contents.find(data) >= 0


@dataclasses.dataclass
class _Namespace:
    """Unpickles as the globals that the functions of a module share."""

    module: str

    def __reduce__(self) -> tuple[Any, ...]:
        variables = vars(sys.modules[self.module])
        names = "__package__", "__file__"
        attributes = {n: variables[n] for n in names if n in variables}
        return _state.namespace, (self.module, attributes)


class _Pickler(BasePickler):
    """Adds versions to the globals and classes that cloudpickle sends."""

    # Whether a library's object is a reference even inside another object.
    _shares_parts = True

    def __init__(self, codec: Codec, versions: Versions, sink: Sink) -> None:
        super().__init__(sink, buffer_callback=sink.offer)
        self._codec = codec
        self._versions = versions

    def reducer_override(self, obj: Any) -> Any:
        if type(obj) is object:
            return _state.sentinel, (self._token(obj),)

        if _hostbound.is_host_bound(obj):
            return _hostbound.reduce(obj)

        # After `from os import environ`, a copy would leak every variable.
        if obj is os.environ and self._codec.modules.project:
            return getattr, (os, "environ")

        if self._shares_parts:
            if (reference := self._codec.shared.stand_in(obj)) is not obj:
                return reference.__reduce__()

        script = self._codec.script
        if script and (named := reduce_by_name(obj, script)):
            return named

        if is_own_sentinel(obj):
            return _state.sentinel, (self._token(obj), obj.__name__, repr(obj))

        if _memmaps.writes_to_file(obj):
            return _memmaps.reduce(obj)

        reduced = super().reducer_override(obj)
        if not is_by_value(reduced):
            return reduced
        if isinstance(obj, type):
            return self._reduce_class(obj, reduced)
        return self._reduce_function(obj, reduced)

    def _token(self, obj: object) -> int:
        self._codec.originals[id(obj)] = obj
        return id(obj)

    def _reduce_class(self, cls: type, reduced: Any) -> Any:
        make, args, state, _, _, setter = reduced
        state = setter, state, self._token(cls), self._versions.of(cls)
        return make, args, state, None, None, _state.set_class

    def _reduce_function(
        self, function: types.FunctionType, reduced: Any
    ) -> Any:
        package = function.__globals__.get("__package__") or ""
        self._codec.modules.add_imports(function.__code__, package)

        module = module_of(function)
        if not module:
            return reduced

        make, (code, _, *rest), (attributes, slots), _, _, setter = reduced
        stand_in = self._codec.shared.stand_in
        variables = [
            (name, self._versions.of(value), stand_in(value))
            for name, value in slots["__globals__"].items()
        ]
        slots["__globals__"] = {}

        args = code, _Namespace(module), *rest
        state = setter, (attributes, slots), module, variables
        return make, args, state, None, None, _state.set_function


class CallPickler(_Pickler):
    """Pickles a call, replacing its functions and classes with Definitions."""

    _shares_parts = False  # a process pool copies arguments too

    def __init__(
        self, versions: Versions, into: Pickled, sink: Sink
    ) -> None:
        super().__init__(into.codec, versions, sink)
        self._files = into.files
        self._futures = into.futures
        self._nested = into.nested

    def reducer_override(self, obj: Any) -> Any:
        if obj is _state.definition:
            return NotImplemented

        obj = frozen_form(obj)
        if issubclass(type(obj), Future):
            self._futures[id(obj)] = obj
            return _state.argument, (id(obj),)

        if type(obj) is Pickled and obj.codec is self._codec:
            self._files.update(obj.files)
            self._futures.update(obj.futures)
            return _state.load, (obj.segments,)

        if is_store(obj):
            return functools.partial, (checked_store, obj.__name__)

        if type(obj) is ResultInput:
            originals = {t: self._codec.originals[t] for t in obj.tokens}
            self._files.update(_files([obj.name]))
            return _state.load_result, (obj.name, originals)

        # Pickle a closure inline, because it may share objects with the call's
        # arguments.
        if _is_definition(obj) and not getattr(obj, "__closure__", None):
            obj = self._codec.define(obj, self._versions)

        if type(obj) is Definition:
            self._files.update(_files(obj.segments))
            self._nested.update(obj.segments)
            return obj.__reduce__()
        return super().reducer_override(obj)


class _SettingPickler(CallPickler):
    _shares_parts = True


class _CallablePickler(CallPickler):
    """Notes whether a callable object contains a random generator."""

    def __init__(
        self, versions: Versions, into: Pickled, sink: Sink
    ) -> None:
        super().__init__(versions, into, sink)
        self._into = into

    def reducer_override(self, obj: Any) -> Any:
        if is_random_generator(type(obj)):
            self._into.has_generator = True
        return super().reducer_override(obj)


class _TablePickler(CallPickler):
    """Replaces the objects of a table with their positions."""

    def __init__(self, table: Table, *args: Any) -> None:
        super().__init__(*args)
        self._table = table

    def persistent_id(self, obj: object) -> int | None:
        return self._table.position_of(obj)
