"""Carries the script's filters of warnings.

A worker process repeats the changes of the script's list in its own. So the
filters of its initializer and its calls stay.
"""

from __future__ import annotations

import contextlib
import copyreg
import functools
import warnings
from typing import Any

Names = tuple[str, str]  # of a module and of a class

# Action, message, category, module and line, as in warnings.filters.
Filter = tuple[Any, ...]

DEFAULTS: list[Filter] = [
    ("default", None, ("builtins", "DeprecationWarning"), "__main__", 0),
    ("ignore", None, ("builtins", "DeprecationWarning"), None, 0),
    ("ignore", None, ("builtins", "PendingDeprecationWarning"), None, 0),
    ("ignore", None, ("builtins", "ImportWarning"), None, 0),
    ("ignore", None, ("builtins", "ResourceWarning"), None, 0),
]


class _NamedCategory(type):
    """Stands for a class of warnings, whose module may not be imported."""

    names: Names

    def __subclasscheck__(cls, other: type) -> bool:
        return cls.names in map(_names_of, other.__mro__)


@functools.cache
def _category(names: Names) -> _NamedCategory:
    return _NamedCategory(names[1], (Warning,), {"names": names})


# scikit-learn pickles the filters for its own child processes.
copyreg.pickle(_NamedCategory, lambda cls: (_category, (cls.names,)))


def _names_of(category: type) -> Names:
    if isinstance(category, _NamedCategory):
        return category.names
    return category.__module__, category.__qualname__


def _named(entry: Filter) -> Filter:
    return (*entry[:2], _names_of(entry[2]), *entry[3:])


def read() -> list[Filter]:
    return [*map(_named, warnings.filters)]


# The rest runs in a worker process.

_module: Any = warnings  # the type of its filters forbids changes
_at_start = list(warnings.filters)
_carried = DEFAULTS
_has_errors = False

# No other filter has this category, so none is equal.
_MUTE = "ignore", None, _category(("builtins", "Exception")), None, 0
_is_muted = False


def write(filters: list[Filter]) -> None:
    global _carried, _has_errors
    first, kept, last = _split(filters, _carried)
    _carried = filters
    _has_errors = any(entry[0] == "error" for entry in filters)

    # If it keeps none, the script has called resetwarnings.
    present = warnings.filters if kept else ()
    staying = [f for f in present if _is_own(f) or _named(f) in kept]

    warnings.resetwarnings()  # it also forgets which warnings were shown
    _module.filters += [*map(_usable, first), *staying, *map(_usable, last)]


def _split(
    filters: list[Filter], before: list[Filter]
) -> tuple[list[Filter], list[Filter], list[Filter]]:
    """Returns those put in front, those left alone, and those appended."""
    ends = range(len(filters), -1, -1)
    runs = ((_start_of_run(filters[:end], before), end) for end in ends)

    start, end = max(runs, key=lambda run: run[1] - run[0])
    return filters[:start], filters[start:end], filters[end:]


def _start_of_run(filters: list[Filter], before: list[Filter]) -> int:
    """Returns the position from which the filters have their earlier order."""
    start = len(filters)
    remaining = reversed(before)  # each search continues the last one
    while start and filters[start - 1] in remaining:
        start -= 1
    return start


def _is_own(entry: Filter) -> bool:
    is_carried = isinstance(entry[2], _NamedCategory)
    return not is_carried and all(entry is not f for f in _at_start)


def _usable(entry: Filter) -> Filter:
    return (*entry[:2], _category(entry[2]), *entry[3:])


def mute() -> None:
    """Keeps a filter from failing the imports that load a call.

    The script has made these imports, perhaps before it set the filter.
    """
    global _is_muted
    if _has_errors and not _is_muted:
        _module.filters.insert(0, _MUTE)
        _is_muted = True


def unmute() -> None:
    global _is_muted
    if _is_muted:
        _is_muted = False
        with contextlib.suppress(ValueError):  # an import has reset them
            _module.filters.remove(_MUTE)
