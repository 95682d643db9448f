"""Queues calls that have their own need= or slots=, in separate lanes.

Each combination of the two (a demand) gets its own lane and its own window.
Otherwise, calls waiting for the only GPU would leave all other slots idle.
"""

from __future__ import annotations

import collections
from typing import Callable, Generic, TypeVar

from ._bridge import Message

T = TypeVar("T")


class Lanes(Generic[T]):
    def __init__(self) -> None:
        self.sent: dict[int, object] = {}  # each sent call's demand, by id
        self._counts: collections.Counter[object] = collections.Counter()
        self._queues: dict[object, collections.deque[tuple[T, Message]]] = {}

    def accept(self, call: T, message: Message) -> bool:
        """Queues a call if it has a demand, and reports whether it did."""
        options = message.get("options", {})
        demand = options.get("need"), options.get("slots")
        if demand == (None, None):
            return False

        queue = self._queues.setdefault(demand, collections.deque())
        queue.append((call, message))
        return True

    def fill(
        self, window: int, start: Callable[[T, Message], bool]
    ) -> list[Message]:
        """Starts calls until each lane's window is full.

        Returns the messages to send, leaving out cancelled calls.
        """
        messages = []
        for demand, queue in list(self._queues.items()):
            while queue and self._counts[demand] < window:
                call, message = queue.popleft()
                if start(call, message):
                    self.sent[message["id"]] = demand
                    self._counts[demand] += 1
                    messages.append(message)

            if not queue:
                del self._queues[demand]
        return messages

    def finish(self, number: int) -> bool:
        """Notes an answer, and reports whether its call had a demand."""
        demand = self.sent.pop(number, None)
        if demand:
            self._counts[demand] -= 1
        return bool(demand)

    def is_empty(self) -> bool:
        return not self._queues

    def waiting(self) -> list[T]:
        return [call for queue in self._queues.values() for call, _ in queue]
