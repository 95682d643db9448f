"""The work on arrays. Random numbers keep compression out of the figures."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, TypeAlias, TypeVar

if TYPE_CHECKING:
    import numpy

Array: TypeAlias = "numpy.ndarray"
T = TypeVar("T")

ROWS = 1000


def block(seed: int, megabytes: int = 10) -> Array:
    import numpy  # only here, so that it does not delay the start of a pool

    columns = megabytes * 1_000_000 // 8 // ROWS
    return numpy.random.default_rng(seed).random((ROWS, columns))


def warm(x: int) -> int:
    """Loads numpy, and lasts long enough for a list to reach each worker."""
    block(x, 0)
    time.sleep(0.2)
    return 2 * x


def add(a: Array, b: Array) -> Array:
    return a + b


def total(array: Array) -> float:
    return float(array.sum())


def row_total(array: Array, row: int) -> float:
    return total(array[row])


def tree(join: Callable[[T, T], T], nodes: list[T]) -> T:
    """Joins the two halves, each joined in the same way."""
    if len(nodes) == 1:
        return nodes[0]

    half = len(nodes) // 2
    return join(tree(join, nodes[:half]), tree(join, nodes[half:]))
