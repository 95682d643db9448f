"""Preserves object identity in a call whose parts are pickled separately.

A part (the callable or an argument) that many calls share is pickled once. If
another part of a call contains one of the same objects, the worker would get
two copies of it. Such a call refers to the objects inside the shared part
instead; see _references. If the program may have changed the shared part
since, the call pickles it again, and _segments usually sends it only once.

That can be costly if an item is part of a repeated argument, as in
map(f, towns, repeat(towns)). Passing an index instead avoids the cost.
"""

from __future__ import annotations

import datetime
import enum
import functools
import logging
import numbers
import operator
import pathlib
import types
from collections.abc import Sequence
from concurrent.futures import Future
from typing import Any, Callable

from ._state import SENTINELS
from ._versions import DEFINITION_TYPES, BasePickler, closure_of, is_importable

Objects = dict[int, object]  # by id

ATOMS = frozenset({int, float, complex, bool, str, bytes, type(None)})

# Objects of these types needn't be tracked. A name or a token preserves their
# identity, or their identity doesn't matter.
_OPAQUE = (
    *DEFINITION_TYPES,
    *SENTINELS,
    types.ModuleType,
    types.CodeType,
    datetime.tzinfo,
    enum.Enum,
    Future,
    logging.Logger,
    numbers.Number,
    pathlib.PurePath,
)


class Opaque:
    """Base class of scagent's placeholders, which the search doesn't enter.

    Their attributes aren't objects of the user's program.
    """


class Repeated(Opaque):
    """A callable or an argument that many calls share, and its pickled form.

    is_constant means that none of the user's code runs between the submission
    of these calls, so the object can't change.
    """

    def __init__(
        self, original: object, frozen: Any, is_constant: bool
    ) -> None:
        self.original = original
        self.frozen = frozen
        self.is_constant = is_constant
        self.key = object()
        self.tables: dict[object, Any] = {}  # cache for _references.table_of
        self._overlaps: dict[object, bool] = {}  # by the other part's key

    @functools.cached_property
    def objects(self) -> Objects:
        return mutable_objects_in(self.original)

    def has_any(self, objects: Objects) -> bool:
        return bool(objects) and not self.objects.keys().isdisjoint(objects)

    def overlaps(self, other: Repeated) -> bool:
        if other.key not in self._overlaps:
            is_shared = other is not self and other.has_any(self.objects)
            self._overlaps[other.key] = is_shared
        return self._overlaps[other.key]


def frozen_form(part: object) -> object:
    return part.frozen if type(part) is Repeated else part


def are_apart(function: object, row: Sequence[Any]) -> bool:
    """Reports whether no Repeated part shares objects with another part.

    If so, the call can use the existing pickles of its Repeated parts.
    """
    if type(function) is not Repeated and Repeated not in map(type, row):
        return True
    return not entangled_in([function, *row])


def choose_forms(parts: list[Any], entangled: list[Repeated]) -> list[Any]:
    """Replaces each Repeated by its pickle, or its original if entangled."""
    ids = set(map(id, entangled))
    return [
        part.original if id(part) in ids else frozen_form(part)
        for part in parts
    ]


def entangled_in(parts: list[Any]) -> list[Repeated]:
    """Returns the Repeated parts that share an object with another part."""
    repeated = [part for part in parts if type(part) is Repeated]
    if not repeated:
        return []

    own = tuple(part for part in parts if type(part) is not Repeated)
    objects = {} if _is_atomic(own) else mutable_objects_in(own, repeated)
    found = {id(part) for part in repeated if part.has_any(objects)}

    for position, part in enumerate(repeated):
        for later in repeated[position:][1:]:
            if part.overlaps(later):
                found |= {id(part), id(later)}
    return [part for part in repeated if id(part) in found]


def _is_atomic(values: tuple[Any, ...]) -> bool:
    """Reports whether values are all atoms or flat tuples of atoms.

    This cheap test saves most rows from being walked by a pickler.
    """
    for value in values:
        items = value if type(value) is tuple else (value,)
        if not ATOMS.issuperset(map(type, items)):
            return False
    return True


def mutable_objects_in(
    value: object, known: Sequence[Repeated] = ()
) -> Objects:
    """Returns the mutable objects that pickling value would copy.

    It doesn't look inside instances that belong to a part in known.
    """
    is_mutable: Callable[[Any], bool] = _is_mutable
    objects = _objects_in(value, known)
    return {key: o for key, o in objects.items() if is_mutable(type(o))}


def lasting_objects_in(value: object) -> list[object]:
    """Returns the objects in value, without temporaries made by pickling."""
    first = _objects_in(value, ())
    return [o for key, o in _objects_in(value, ()).items() if key in first]


def _objects_in(value: object, known: Sequence[Repeated]) -> Objects:
    surveyor = _Surveyor(_Discard(), buffer_callback=lambda buffer: False)
    surveyor.known = known
    try:
        surveyor.dump(value)
    except Exception:  # the real pickler reports it
        return {}

    # The result keeps temporary objects alive, so their ids aren't reused.
    # Sort by visit, because the memo's own order depends on addresses.
    visits = sorted(surveyor.memo.copy().values(), key=operator.itemgetter(0))
    return {id(o): o for _, o in visits}


@functools.lru_cache(maxsize=1024)
def _is_mutable(cls: Any) -> bool:
    if cls is object or issubclass(cls, (*_OPAQUE, Opaque)):
        return False
    if cls.__hash__ in (None, object.__hash__):
        return bool(cls.__name__ != "ufunc")  # NumPy functions are immutable

    if _is_frozen(cls) or cls.__module__ == "uuid":
        return False

    # This class hashes by value. It is treated as immutable if it also has no
    # __dict__ or slots for further state, like a date or a tuple.
    has_slots = any(getattr(base, "__slots__", ()) for base in cls.__mro__)
    return bool(cls.__dictoffset__) or has_slots


def _is_frozen(cls: type) -> bool:
    options = getattr(cls, "__dataclass_params__", None)
    return bool(getattr(options, "frozen", False))


class _Discard:
    def write(self, chunk: object) -> None:
        pass


class _Surveyor(BasePickler):
    """Walks a value to collect its objects in the memo, discarding the output.

    It skips the globals of functions, because multiprocessing doesn't preserve
    identity between globals and arguments either.
    """

    known: Sequence[Repeated]

    def reducer_override(self, obj: Any) -> Any:
        if obj is tuple:
            return NotImplemented
        if any(id(obj) in part.objects for part in self.known):
            return tuple, ()
        if isinstance(obj, types.FunctionType) and not is_importable(obj):
            return tuple, (), tuple(closure_of(obj))
        if issubclass(type(obj), (*_OPAQUE, Opaque)):
            return tuple, ()
        if _is_frozen(type(obj)) and hasattr(obj, "__dict__"):
            return tuple, (), tuple(vars(obj).values())  # skip the dict itself
        return super().reducer_override(obj)
