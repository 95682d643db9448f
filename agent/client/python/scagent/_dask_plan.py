"""Decides which calls compute a graph of Dask, and in which order."""

from __future__ import annotations

import collections
import dataclasses
import itertools
import os
from typing import Any

import dask.core
import dask.order

# More siblings need several workers anyway.
MAX_SIBLINGS = 32


@dataclasses.dataclass(eq=False, repr=False)
class Chain:
    """The tasks of one call. Each later one needs only the one before it.

    Attributes:
        keys: those of the tasks.
        needed: the dependencies of the first task.
        only_user: the call that needs its value, if nothing else does.
        siblings: a label for calls that should share a worker.
    """

    keys: list[Any]
    needed: set[Any]
    only_user: Chain | None = None
    siblings: str = ""


class Plan:
    """The tasks that some keys need.

    Attributes:
        dependencies: those of each task. A task follows them, depth first.
        here: the tasks that run in the caller.
    """

    def __init__(self, tasks: dict[Any, Any], keys: Any) -> None:
        self.tasks = tasks
        self.keys = keys
        self.wanted = list(dask.core.flatten([keys]))
        self.dependencies: dict[Any, set[Any]] = {}
        self.here: set[Any] = set()

        rank = dask.order.order(tasks)  # it rejects cycles
        stack = sorted(self.wanted, key=rank.get, reverse=True)
        while stack:
            key = stack.pop()
            if key in self.dependencies:
                continue

            needed = set(dask.core.get_dependencies(tasks, key))
            if missing := [k for k in needed if k not in self.dependencies]:
                stack += [key, *sorted(missing, key=rank.get, reverse=True)]
            else:
                self.dependencies[key] = needed

    def order(self) -> list[Any]:
        """Puts a task of the caller after all calls that could run meanwhile.

        Workers have the even stages, and the caller has the odd ones.
        """
        stages: dict[Any, int] = {}
        for key, needed in self.dependencies.items():
            stage = max((stages[k] for k in needed), default=0)
            changes_side = (stage % 2 == 1) != (key in self.here)
            stages[key] = stage + changes_side
        return sorted(stages, key=stages.__getitem__)

    def users(self) -> collections.Counter[Any]:
        """Counts how often each result is needed."""
        users = collections.Counter(self.wanted)
        for needed in self.dependencies.values():
            users.update(needed)
        return users

    def links(self) -> set[Any]:
        """Returns the tasks whose only user needs nothing else."""
        users = self.users()
        return {
            dependency
            for key, needed in self.dependencies.items()
            if len(needed) == 1 and key not in self.here
            for dependency in needed
            if users[dependency] == 1 and dependency not in self.here
        }

    def chains(self, may_join: bool, slots: int) -> list[Chain]:
        """Returns the calls and the tasks of the caller, in their order."""
        chains = self._join(self.links() if may_join else set())
        self._note_only_users(chains)

        families = self._families(chains)
        for family in families:
            label = os.urandom(8).hex()
            for key in family:
                chains[key].siblings = label

        return [chains[key] for key in _interleave(chains, families, slots)]

    def _join(self, links: set[Any]) -> dict[Any, Chain]:
        """Returns the chains by their last task."""
        chains: dict[Any, Chain] = {}
        for key in self.order():
            needed = self.dependencies[key]
            if before := needed & links:
                chains[key] = chains.pop(before.pop())
            else:
                chains[key] = Chain([], needed)
            chains[key].keys.append(key)
        return chains

    def _note_only_users(self, chains: dict[Any, Chain]) -> None:
        users = self.users()
        for key in chains.keys() - self.here:
            for needed in chains[key].needed - self.here:
                if users[needed] == 1:
                    chains[needed].only_user = chains[key]

    def _families(self, chains: dict[Any, Chain]) -> list[list[Any]]:
        """Groups the first calls of the graph by their only user.

        Such a call needs at most shared constants, such as an opened store.
        Later calls follow their inputs.
        """
        constants = {
            key
            for key, chain in chains.items()
            if not chain.needed and not chain.only_user
        } - self.here

        by_user = collections.defaultdict(list)
        for key, chain in chains.items():
            if chain.only_user and chain.needed <= constants:
                by_user[id(chain.only_user)].append(key)
        return [f for f in by_user.values() if 1 < len(f) <= MAX_SIBLINGS]


def _interleave(
    chains: dict[Any, Chain], families: list[list[Any]], slots: int
) -> list[Any]:
    """Orders the calls so that each slot begins with another family.

    For two slots, a1 a2 b1 b2 c1 c2 becomes a1 b1 a2 b2 c1 c2.
    """
    waves = {}  # by their first call
    remaining = iter(families)
    while wave := list(itertools.islice(remaining, slots)):
        rows = itertools.zip_longest(*wave)
        waves[wave[0][0]] = [k for row in rows for k in row if k is not None]

    order = []
    for first in chains:
        for key in waves.get(first, ()):
            order += [*chains[key].needed, key]
        order.append(first)
    return list(dict.fromkeys(order))
