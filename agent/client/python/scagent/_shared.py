"""Lets a function use the worker's own instance of a library's object.

After `from random import gauss`, a global of the script is a method of the
generator that the module random has created for itself. A copy would draw the
same numbers in every process, and the library's own functions wouldn't see
what a call does to it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import hashlib
import importlib
import pickle
import random
import sys
from typing import Any

import cloudpickle

from . import _state
from ._replay import Place, assign, find
from ._scopes import PLAIN, is_a, value_at

# Workers may lack the library, which a copy of these doesn't need.
CONTAINERS = dict, list, set


@dataclasses.dataclass
class Reference:
    """Unpickles as the object at a place, or as copy if the import fails.

    Attributes:
        settings: attributes to assign in the library before each call.
    """

    place: Place
    copy: object = None
    settings: tuple[tuple[Place, object], ...] = ()

    def __reduce__(self) -> tuple[Any, ...]:
        return _resolve, (self.place, self.copy, self.settings)


def _resolve(place: Place, copy: object, settings: Any) -> object:
    try:
        importlib.import_module(place.module)
    except ImportError:
        if copy is not None:
            return copy

    for (module, path), value in settings:
        owner = Place(module, path[:-1])
        _state.assign(functools.partial(assign, owner, path[-1], value))
    return find(place)


class Shared:
    """The objects of libraries that are sent as references.

    The others are copied, so that they keep any changes that workers don't
    repeat. A library's random generator is never copied.
    """

    def __init__(self) -> None:
        self._objects: dict[int, tuple[object, Place]] = {}
        self._watched: dict[Place, bytes] = {}
        self._changed: set[Place] = set()

    def add(self, value: object, place: Place) -> None:
        self._objects[id(value)] = value, place

    def _of_package(self, package: str) -> dict[int, object]:
        objects = self._objects.copy().items()
        return {key: v for key, (v, p) in objects if p.package == package}

    def copy_all(self, package: str) -> None:
        """Copies a package's objects from now on, if that is possible."""
        objects = self._of_package(package)
        with contextlib.suppress(Exception):  # as for mpmath.mp
            pickle.loads(cloudpickle.dumps(objects))
            for key in objects:
                del self._objects[key]

    def watch(self, place: Place) -> None:
        """Makes a later change to the value at place reach the calls."""
        if self._of_package(place.package):
            self._watched[place] = _fingerprint(place)

    def stand_in(self, value: Any) -> Any:
        """Returns a Reference to pickle in place of value, or else value."""
        owner = value.__self__ if _is_method_of_generator(value) else None
        if place := _place_of_generator(owner or value):
            method = (value.__name__,) if owner else ()
            return Reference(Place(place.module, place.path + method))

        _, place = self._objects.get(id(value), (None, None))
        if not place:
            return value

        settings = self._changes_in(place.package)
        if not all(is_a(setting, *PLAIN) for _, setting in settings):
            self.copy_all(place.package)
            return Reference(place) if id(value) in self._objects else value

        is_plain = type(value) in CONTAINERS and _fingerprint(place)
        return Reference(place, value if is_plain else None, settings)

    def _changes_in(self, package: str) -> tuple[tuple[Place, object], ...]:
        """Returns the watched values that have changed at any time."""
        places = [p for p in self._watched if p.package == package]
        for place in places:
            if _fingerprint(place) != self._watched[place]:
                self._changed.add(place)
        return tuple((p, value_at(p)) for p in places if p in self._changed)


def is_random_generator(cls: type) -> bool:
    if issubclass(cls, random.Random):
        return True

    is_generator = cls.__name__ in ("Generator", "RandomState")
    return is_generator and str(cls.__module__).startswith(("numpy", "torch"))


def _is_method_of_generator(value: object) -> bool:
    if type(value) not in (type(random.gauss), type(random.random)):
        return False
    return is_random_generator(type(getattr(value, "__self__")))


def _place_of_generator(value: object) -> Place | None:
    """Finds a library's default generator, which lies beside its class."""
    cls = type(value)
    if not is_random_generator(cls) or cls.__module__ == "__main__":
        return None

    variables = getattr(sys.modules.get(cls.__module__), "__dict__", {})
    names = (name for name, other in variables.items() if other is value)
    return next((Place(cls.__module__, (name,)) for name in names), None)


def _fingerprint(place: Place) -> bytes:
    """Hashes the value at a place. It returns b"" if there is no pickle."""
    with contextlib.suppress(Exception):
        return hashlib.sha256(cloudpickle.dumps(value_at(place))).digest()
    return b""
