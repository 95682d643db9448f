"""Pickles type hints, and falls back to text for any that fail to load.

A hint that can't be pickled is sent as text too.
"""

from __future__ import annotations

import contextlib
import dataclasses
import importlib
import io
import pickle
import sys
import types
import typing
from typing import Any, Callable

import cloudpickle

from ._state import SENTINELS

IsImportable = Callable[[Any], bool]

# pickle would refer to instances of these types by name, and a worker can't
# look those names up.
NAMED = frozenset({"TypeAliasType", "TypeVar", "ParamSpec", "TypeVarTuple"})

FUNCTION_ATTRIBUTES = (
    "__dict__",
    "__doc__",
    "__kwdefaults__",
    "__module__",
    "__qualname__",
)


class Hints:
    """Handles the type hints for one pickler."""

    def __init__(self, is_importable: IsImportable) -> None:
        self._is_importable = is_importable
        self._boxes: dict[int, list[object]] = {}

    def reduce(self, obj: Any) -> Any:
        """Returns the __reduce__ value for an object in a hint, or None."""
        cls = type(obj)
        if cls is dataclasses.Field:
            state = {name: getattr(obj, name) for name in cls.__slots__}
            state["type"] = self._guard(obj.type)
            return make_field, (), (None, state)
        if cls is typing.ForwardRef:
            return cls, (obj.__forward_arg__,)
        if not _is_local_name(obj):
            return None

        if cls.__name__ == "TypeAliasType":
            return make_alias, (obj.__name__, self._box_of(obj))
        if cls is typing.TypeVar and _has_known_bounds(obj):
            return None  # cloudpickle preserves its identity
        return cls, (obj.__name__,)

    def _box_of(self, alias: Any) -> list[object]:
        """Returns a one-element list that holds the value of a type alias.

        An alias always gets the same list, so the pickler's memo stops the
        recursion if the alias refers to itself.
        """
        if id(alias) not in self._boxes:
            box = self._boxes[id(alias)] = [Any]
            with contextlib.suppress(Exception):
                box[0] = self._guard(alias.__value__)
        return self._boxes[id(alias)]

    def guard_function(self, f: types.FunctionType) -> types.FunctionType:
        """Returns a copy of f with pickle-safe hints, or f if it has none."""
        if not getattr(f, "__annotate__", None) and not f.__annotations__:
            return f

        twin = types.FunctionType(
            f.__code__,
            f.__globals__,
            f.__name__,
            f.__defaults__,
            f.__closure__,
        )
        for name in FUNCTION_ATTRIBUTES:
            setattr(twin, name, getattr(f, name))

        twin.__annotations__ = self._guard_all(f)
        return twin

    def guard_class(self, cls: type, attributes: dict[str, Any]) -> None:
        attributes.pop("__annotate_func__", None)
        attributes.pop("__annotations_cache__", None)
        if hints := self._guard_all(cls):
            attributes["__annotations__"] = hints

    def _guard_all(self, owner: object) -> dict[str, object]:
        return {n: self._guard(h) for n, h in _hints_of(owner).items()}

    def _guard(self, hint: object) -> object:
        is_builtin = type(hint) is type and hint.__module__ == "builtins"
        if hint is None or type(hint) is str or is_builtin:
            return hint

        file = io.BytesIO()
        probe = _Probe(file)
        probe.is_importable = self._is_importable
        try:
            probe.dump(hint)
        except Exception:
            return _text_of(hint)

        if probe.has_local_parts:  # separate pickles would lose identity
            return hint
        return _Guarded(file.getvalue(), _text_of(hint))


class _Probe(cloudpickle.CloudPickler):  # type: ignore[misc]
    """Test-pickles a hint, skipping the parts that are pickled by value."""

    is_importable: IsImportable
    has_local_parts = False

    def reducer_override(self, obj: Any) -> Any:
        if type(obj) is typing.ForwardRef:
            return type(obj), (obj.__forward_arg__,)

        is_code = isinstance(obj, (type, types.FunctionType, *SENTINELS))
        if is_code and not self.is_importable(obj) or _is_local_name(obj):
            self.has_local_parts = True
            return tuple, ()
        return super().reducer_override(obj)


@dataclasses.dataclass
class _Guarded:
    pickled: bytes
    text: str

    def __reduce__(self) -> tuple[Any, ...]:
        return load_hint, (self.pickled, self.text)


def _is_local_name(obj: Any) -> bool:
    if type(obj).__name__ not in NAMED or type(obj).__module__ != "typing":
        return False

    found = getattr(sys.modules.get(obj.__module__), obj.__name__, None)
    return found is not obj or obj.__module__ == "__main__"


def _has_known_bounds(variable: Any) -> bool:
    try:
        variable.__bound__, variable.__constraints__
    except Exception:
        return False
    return True


def _hints_of(owner: Any) -> dict[str, object]:
    if sys.version_info < (3, 14):
        if isinstance(owner, type):
            return dict(vars(owner).get("__annotations__", {}))
        return dict(owner.__annotations__)

    library = importlib.import_module("annotationlib")
    for form in library.Format.FORWARDREF, library.Format.STRING:
        with contextlib.suppress(Exception):
            return dict(library.get_annotations(owner, format=form))
    return {}


def _text_of(hint: object) -> str:
    return hint.__qualname__ if type(hint) is type else repr(hint)


def load_hint(pickled: bytes, text: str) -> object:
    try:
        return pickle.loads(pickled)
    except Exception:
        return text


def make_field() -> object:
    return dataclasses.field()


def make_alias(name: str, box: list[object]) -> object:
    """Creates a type alias that accepts any type arguments.

    It reads its value from box[0] when it is first used.
    """
    scope: dict[str, object] = {"__name__": "__main__", "_box": box}
    exec(f"type {name}[*_Arguments] = _box[0]", scope)
    return scope[name]
