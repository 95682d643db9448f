"""Splits a Dask graph into calls, and decides their order."""

from __future__ import annotations

import collections
import dataclasses
import itertools
import os
from typing import Any

import dask.core
import dask.order

# More sibling calls than this need several workers anyway, so they get no
# label.
MAX_SIBLINGS = 32


@dataclasses.dataclass(eq=False, repr=False)
class Chain:
    """Tasks that run in one call. Each depends only on the one before it.

    Attributes:
        keys: the keys of the tasks, in order.
        needed: the dependencies of the first task.
        only_user: the chain that uses this one's result, if nothing else does.
        siblings: a label shared by calls that should run on the same worker.
    """

    keys: list[Any]
    needed: set[Any]
    only_user: Chain | None = None
    siblings: str = ""


class Plan:
    """The tasks of a graph that are needed to compute the given keys.

    Attributes:
        dependencies: maps each task's key to the keys that it needs. It is in
            depth-first order, with each task after its dependencies.
        here: the keys of the tasks that run in the caller.
    """

    def __init__(self, tasks: dict[Any, Any], keys: Any) -> None:
        self.tasks = tasks
        self.keys = keys
        self.wanted = list(dask.core.flatten([keys]))
        self.dependencies: dict[Any, set[Any]] = {}
        self.here: set[Any] = set()

        rank = dask.order.order(tasks)  # this also rejects cycles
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
        """Returns the keys in the order in which to start them.

        A task that runs in the caller blocks it, so it comes after all calls
        that could run meanwhile. For that, tasks are sorted into stages: even
        stages run on workers, and odd ones in the caller.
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
        """Returns the tasks that can share a call with their only user.

        That user has no other dependency, and neither task runs in the caller.
        """
        users = self.users()
        return {
            dependency
            for key, needed in self.dependencies.items()
            if len(needed) == 1 and key not in self.here
            for dependency in needed
            if users[dependency] == 1 and dependency not in self.here
        }

    def chains(self, may_join: bool, slots: int) -> list[Chain]:
        """Returns the chains in the order in which to start them.

        A task that runs in the caller is a chain of its own.
        """
        chains = self._join(self.links() if may_join else set())
        self._note_only_users(chains)

        families = self._families(chains)
        for family in families:
            label = os.urandom(8).hex()
            for key in family:
                chains[key].siblings = label

        return [chains[key] for key in _interleave(chains, families, slots)]

    def _join(self, links: set[Any]) -> dict[Any, Chain]:
        """Joins linked tasks into chains, indexed by their last key."""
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
        """Groups the graph's leaf calls by the one call that uses them.

        A leaf call needs nothing but shared constants, such as an opened
        store. Other calls need no grouping, as they run where their inputs
        are.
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
    """Orders the calls so that each slot begins with a different family.

    For two slots, a1 a2 b1 b2 c1 c2 becomes a1 b1 a2 b2 c1 c2.
    """
    waves = {}  # indexed by the first call of each wave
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
