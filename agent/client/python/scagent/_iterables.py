"""Recognizes passive iterables, which run none of the user's code.

Reading one can't change the callable or the arguments of a map.
"""

from __future__ import annotations

import array
import collections
import itertools
import sys
from collections.abc import Iterable
from typing import Any

_CONTAINERS: tuple[Iterable[Any], ...] = (
    [],
    (),
    range(0),
    "",
    b"",
    bytearray(),
    set(),
    frozenset(),
    {},
    {}.keys(),
    {}.values(),
    {}.items(),
    array.array("b"),
    collections.deque(),
)

# These exact types yield items without running the user's code. Their
# subclasses might run some.
_PASSIVE_TYPES = frozenset({
    *(type(container) for container in _CONTAINERS),
    *(type(iter(container)) for container in _CONTAINERS),
    itertools.count,
    itertools.repeat,
    # These consume their arguments when they are constructed.
    itertools.combinations,
    itertools.combinations_with_replacement,
    itertools.permutations,
    itertools.product,
})


def are_passive(iterables: Iterable[object]) -> bool:
    """Reports whether the iterables certainly have no side effects."""
    ndarray = getattr(sys.modules.get("numpy"), "ndarray", None)
    kinds = map(type, iterables)
    return all(kind in _PASSIVE_TYPES or kind is ndarray for kind in kinds)
