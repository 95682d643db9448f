"""Finds the object that keeps a call from being pickled, for the error."""

from __future__ import annotations

import contextlib
import functools
import itertools
import types
from collections.abc import Iterable
from typing import Any, Callable

from ._hostbound import cannot_share
from ._versions import DICTS, closure_of, globals_of, is_importable

MAX_DEPTH = 12
MAX_CHILDREN = 200

Part = tuple[str, object]  # a label, such as ".name" or "[0]", and the value


def explain(
    error: Exception,
    call: tuple[Any, Any, Any],
    pickle: Callable[[object], object],
) -> None:
    """Appends the location of the unpicklable object to error's message."""
    function, args, kwargs = call
    parts: list[Part] = [("the function", function)]
    parts += [(f"argument {n}", value) for n, value in enumerate(args, 1)]
    parts += [(f"the argument {name}", v) for name, v in kwargs.items()]

    with contextlib.suppress(Exception):  # the original message will do
        place = _find(parts, pickle)
        if place and len(error.args) == 1 and isinstance(error.args[0], str):
            error.args = (f"{error.args[0].rstrip('.')}. {place}",)


def _find(parts: list[Part], pickle: Callable[[object], object]) -> str:
    def fails(value: object) -> bool:
        try:
            pickle(value)
        except Exception:
            return True
        return False

    place = ""
    shared_type = ""
    seen = set()
    for _ in range(MAX_DEPTH):
        unseen = (p for p in parts if id(p[1]) not in seen)
        culprit = next((p for p in unseen if fails(p[1])), None)
        if not culprit:
            break

        step, value = culprit
        place = place + step if step[0] in ".[" else step
        if type(value).__module__.startswith("multiprocessing."):
            shared_type = type(value).__name__
            break

        seen.add(id(value))
        parts = list(itertools.islice(_parts_of(value), MAX_CHILDREN))

    if shared_type:
        return f"The object is {place}. {cannot_share(shared_type)}"
    if place.startswith("the global"):
        return (
            f"The object is {place}. "
            "Create it inside the function or in an initializer."
        )
    return place and f"The object is {place}."


def _parts_of(value: Any) -> Iterable[Part]:
    if isinstance(value, types.FunctionType):
        return () if is_importable(value) else _parts_of_function(value)
    if isinstance(value, types.MethodType):
        return (".__self__", value.__self__), (".__func__", value.__func__)
    if isinstance(value, functools.partial):
        names = "func", "args", "keywords"
        return [(f".{name}", getattr(value, name)) for name in names]

    if isinstance(value, DICTS):
        return ((f"[{key!r}]", item) for key, item in value.items())
    if isinstance(value, (list, tuple)):
        return ((f"[{i}]", item) for i, item in enumerate(value))

    attributes = getattr(value, "__dict__", {})
    own = [(f".{n}", v) for n, v in attributes.items() if n[:2] != "__"]
    return [*own, (".__class__", type(value))]


def _parts_of_function(function: types.FunctionType) -> Iterable[Part]:
    for name, value in globals_of(function).items():
        yield f"the global {name}", value

    names = function.__code__.co_freevars
    for name, value in zip(names, closure_of(function)):
        yield f"the variable {name}", value
    yield ".__defaults__", function.__defaults__
