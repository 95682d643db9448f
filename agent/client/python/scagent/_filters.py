"""Copies the script's warning filters to worker processes.

A worker process applies the script's changes to its own list of filters
instead of replacing it, so filters added by the initializer or a call remain.
"""

from __future__ import annotations

import contextlib
import copyreg
import functools
import warnings
from typing import Any

Names = tuple[str, str]  # a class's module name and qualified name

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
    """Matches a warning class by name, so its module needn't be imported."""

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

_module: Any = warnings  # typed Any, as the stubs make filters read-only
_at_start = list(warnings.filters)
_carried = DEFAULTS
_has_errors = False

# The filter that mute inserts. No other filter has this category, so unmute
# can't remove the wrong one.
_MUTE = "ignore", None, _category(("builtins", "Exception")), None, 0
_is_muted = False


def write(filters: list[Filter]) -> None:
    global _carried, _has_errors
    first, kept, last = _split(filters, _carried)
    _carried = filters
    _has_errors = any(entry[0] == "error" for entry in filters)

    # If none of the earlier filters is kept, the script called resetwarnings.
    present = warnings.filters if kept else ()
    staying = [f for f in present if _is_own(f) or _named(f) in kept]

    warnings.resetwarnings()  # this also forgets which warnings were shown
    _module.filters += [*map(_usable, first), *staying, *map(_usable, last)]


def _split(
    filters: list[Filter], before: list[Filter]
) -> tuple[list[Filter], list[Filter], list[Filter]]:
    """Splits filters into those prepended, kept from before and appended."""
    ends = range(len(filters), -1, -1)
    runs = ((_start_of_run(filters[:end], before), end) for end in ends)

    start, end = max(runs, key=lambda run: run[1] - run[0])
    return filters[:start], filters[start:end], filters[end:]


def _start_of_run(filters: list[Filter], before: list[Filter]) -> int:
    """Returns where the longest suffix that keeps its old order starts.

    That suffix of filters is a subsequence of before.
    """
    start = len(filters)
    remaining = reversed(before)  # each "in" resumes where the last stopped
    while start and filters[start - 1] in remaining:
        start -= 1
    return start


def _is_own(entry: Filter) -> bool:
    is_carried = isinstance(entry[2], _NamedCategory)
    return not is_carried and all(entry is not f for f in _at_start)


def _usable(entry: Filter) -> Filter:
    return (*entry[:2], _category(entry[2]), *entry[3:])


def mute() -> None:
    """Ignores warnings while a call is unpickled, if any filter is "error".

    Such a filter could make an import fail here that succeeded in the script,
    perhaps because the script ran it before it set the filter.
    """
    global _is_muted
    if _has_errors and not _is_muted:
        _module.filters.insert(0, _MUTE)
        _is_muted = True


def unmute() -> None:
    global _is_muted
    if _is_muted:
        _is_muted = False
        with contextlib.suppress(ValueError):  # an import reset the filters
            _module.filters.remove(_MUTE)
