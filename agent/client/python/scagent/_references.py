"""Lets a call refer to objects inside a part that is pickled only once.

In pool.map(self.f, self.rows), each item is also inside the callable. So the
callable is sent with a table of its objects, and each call's pickle refers to
them by position. _state.load_with_table resolves these on the worker.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Sequence
from typing import Any, Callable

from . import _state
from ._identity import Opaque, Repeated, lasting_objects_in


class Table:
    """The objects inside some Repeated parts, pickled together with them."""

    def __init__(
        self, parts: Sequence[Repeated], pickle: Callable[[object], Any]
    ) -> None:
        originals = [part.original for part in parts]

        # The list keeps the objects alive, so that their ids aren't reused.
        self._objects = [*originals, *lasting_objects_in(originals)]
        self._positions = {id(o): i for i, o in enumerate(self._objects)}
        self.pickled = pickle((originals, self._objects))

    def position_of(self, obj: object) -> int | None:
        return self._positions.get(id(obj))


def table_of(
    parts: Sequence[Repeated], pickle: Callable[[object], Any]
) -> Table:
    """Returns the same table for all calls with these parts."""
    tables: dict[object, Table] = parts[0].tables
    key = tuple(part.key for part in parts)
    if key not in tables:
        tables[key] = Table(parts, pickle)
    return tables[key]


@dataclasses.dataclass
class WithTable(Opaque):
    """Unpickles as the value in the segments, which refer to the table."""

    table: Table
    segments: list[str]

    def __reduce__(self) -> tuple[Any, ...]:
        return _state.load_with_table, (self.table.pickled, self.segments)
