"""Turns a change to a module into calls that give workers the caller's value.

A value that a module computes at its import may suit only this host. So an
assignment that may not have run counts only if the value shows that it has.
"""

from __future__ import annotations

import ast
import contextlib
import types
from typing import Any

from . import _replay
from ._changes import Analysis, Change, Kind, Reach, state_accessors
from ._replay import Place
from ._scopes import MISSING, PLAIN, is_a, value_at


def is_sendable(change: Change, analysis: Analysis) -> bool:
    """Reports whether the caller's value is as good as running the code."""
    if change.kind is Kind.ASSIGNED:
        is_own = analysis.is_own(change.place.module)
        return is_own or change.reach is Reach.CERTAIN
    return change.kind in (Kind.FILLED, Kind.SEEDED)


def has_happened(change: Change, analysis: Analysis) -> bool:
    module, path = change.place
    value = value_at(change.place)
    if value is MISSING:
        return False
    if change.reach is not Reach.DOUBTFUL:
        return True

    # If a library's setting is unchanged, workers merely get its default.
    if not analysis.is_own(module):
        return change.kind is Kind.ASSIGNED and is_a(value, *PLAIN)
    if len(path) != 1 or path[0].startswith("__"):
        return False

    source = analysis.source(module)
    if path[0] not in source.bindings:
        return path[0] not in source.scope.places and not is_a(
            value, types.ModuleType
        )

    with contextlib.suppress(Exception):  # the module computes the value
        expression: Any = source.bindings[path[0]]
        code = compile(ast.Expression(expression), "", "eval")
        initial = eval(code, {"__builtins__": {}})
        return type(initial) is not type(value) or bool(initial != value)
    return False


def assignments_of(change: Change, analysis: Analysis) -> list[Change]:
    """Returns the values that cover a change, if it is an assignment.

    This is for statements that workers don't run again.
    """
    place, kind, reach = change
    if kind in (Kind.ASSIGNED, Kind.FILLED):
        return [change]
    if kind is not Kind.MODIFIED:
        return []

    owner = value_at(place)
    if not analysis.is_own(place.module):
        is_table = is_a(owner, dict) and place != Place("sys", ("modules",))
        return [change] if is_table else []
    if not is_a(owner, types.ModuleType, type):
        return [Change(place, Kind.ASSIGNED, reach)]

    # The names aren't in the source, as in setattr(config, name, value).
    found = []
    for name, value in vars(owner).copy().items():
        is_given = analysis.has_option(name, value)
        is_setting = is_a(owner, type) and is_a(value, *PLAIN)
        if not name.startswith("__"):
            member = Place(place.module, (*place.path, name))
            certainty = reach if is_given or is_setting else Reach.DOUBTFUL
            found.append(Change(member, Kind.ASSIGNED, certainty))
    return found


def call_for(change: Change) -> tuple[Any, ...]:
    """Returns a function of _replay and its arguments. The value is last."""
    place = change.place
    value = value_at(place)

    if change.kind is Kind.FILLED:
        contents = dict(value) if isinstance(value, dict) else list(value)
        return _replay.fill, place, contents

    if change.kind is Kind.MODIFIED:  # the worker's library may have more keys
        update = Place(place.module, (*place.path, "update"))
        return _replay.call, update, dict(value)

    if change.kind is Kind.SEEDED:
        # The script may have drawn numbers since, so the seed isn't enough.
        getter, setter = state_accessors(value) or ("", "")
        state = getattr(value, getter)()
        return _replay.call, Place(place.module, (setter,)), state

    # getattr would unwrap a staticmethod.
    owner = Place(place.module, place.path[:-1])
    name = place.path[-1]
    value = getattr(value_at(owner), "__dict__", {}).get(name, value)
    return _replay.assign, owner, name, value
