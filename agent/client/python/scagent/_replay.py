"""Repeats in a worker process what the script did to modules.

_replay_plan chooses the steps. If a step fails or can't be taken, calls raise
an error or warn, but only once the process has imported a module that the step
changes. Until then, the step can't matter.
"""

from __future__ import annotations

import functools
import importlib
import sys
from collections.abc import Iterable
from typing import Any, Callable, NamedTuple

from . import _records, _settings, _state
from ._imports import after_import
from ._replay_guard import muted, without_io


class Place(NamedTuple):
    """A module, or an object that a chain of its attributes leads to."""

    module: str
    path: tuple[str, ...] = ()

    @property
    def package(self) -> str:
        return self.module.partition(".")[0]

    def __str__(self) -> str:
        return ".".join((self.module, *self.path))


class Step(NamedTuple):
    """One change.

    Attributes:
        label: where the user finds it, such as "line 4 of run.py".
        changed: the modules that it changes. "sys" stands for any module.
        segments: the pickle of a function below and its arguments.
        problem: why it can't be taken, if the caller knows that already.
        trigger: a package whose import it waits for, to save the time.
        made_by: a module whose import makes the same change.
        subject: what it changes, for messages.
        remedy: what the user can do about a problem.
        is_required: whether a problem is an error, or only a warning.
    """

    label: str
    changed: tuple[str, ...]
    segments: tuple[str, ...] = ()
    problem: str = ""
    trigger: str = ""
    made_by: str = ""
    subject: str = "an imported module"
    remedy: str = "make the change in an initializer"
    is_required: bool = False


_failed: list[Step] = []


def start(steps: Iterable[Step]) -> None:
    for number, step in enumerate(steps):
        if step.problem:
            _failed.append(step)
        elif step.trigger:
            after_import(step.trigger, functools.partial(_take, step), number)
        else:
            _take(step)

    # A replayed function may have changed the script's globals a second time.
    _state.expire_versions()


def _take(step: Step) -> None:
    try:
        # A late step, such as seaborn.set_theme(), may overwrite settings
        # that the script has changed after it.
        with _settings.preserved(), muted():
            function, *args = _state.load(step.segments)
            function(*args)
    except (Exception, SystemExit) as error:
        _failed.append(step._replace(problem=str(error) or repr(error)))


def check() -> None:
    """Warns or raises RuntimeError if an imported module lacks a change."""
    for step in _failed.copy():
        is_in_use = any(name in sys.modules for name in step.changed)
        if not is_in_use or step.made_by in sys.modules:
            continue

        text = (
            f"repeat the change that {step.label} makes to {step.subject}: "
            + step.problem.rstrip(".")
        )
        if step.is_required:
            remedy = step.remedy[0].upper() + step.remedy[1:]
            raise RuntimeError(f"Workers can't {text}. {remedy}.")

        _records.notify(text, f"workers can't {text}; hint: {step.remedy}")
        _failed.remove(step)


def find(place: Place) -> Any:
    module = importlib.import_module(place.module)
    return functools.reduce(getattr, place.path, module)


def assign(owner: Place, name: str, value: object) -> None:
    setattr(find(owner), name, value)


def fill(place: Place, contents: Any) -> None:
    """Replaces a container's contents, as other modules may refer to it."""
    container = find(place)
    container.clear()
    if isinstance(container, list):
        container.extend(contents)
    else:
        container.update(contents)


def omit(step: Step, module: str, name: str) -> None:
    """Removes a global that wasn't sent, so no call reads its old value."""
    variables = vars(find(Place(module)))
    variables.pop(name, None)
    fallback = variables.get("__getattr__")

    def get_missing(wanted: str) -> Any:
        if wanted == name:
            problem = f"{module}.{name} is large or can't be pickled"
            _failed.append(step._replace(problem=problem))
            check()
        if fallback:
            return fallback(wanted)
        raise AttributeError(f"module {module!r} has no attribute {wanted!r}")

    variables["__getattr__"] = get_missing


def call(place: Place, argument: object) -> None:
    find(place)(argument)


def run(
    statement: Callable[..., None],
    modules: list[str],
    values: dict[str, object],
    places: dict[str, Place],
) -> None:
    """Runs a statement of the script, given the names that it reads."""
    for name in modules:
        importlib.import_module(name)

    found = {name: find(place) for name, place in places.items()}
    with without_io():
        statement(**values, **found)
