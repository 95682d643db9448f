"""The units that the dispatcher sends as one task: a call, group or chunk."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Container
from concurrent.futures import Future, _base
from typing import Any, Protocol

from ._answers import outcome_of, outcomes_of, outcomes_of_chunk, settle
from ._bridge import Message
from ._chunk_loop import CHUNK_SECONDS
from ._chunks import ChunkSizes
from ._errors import BrokenPool, TaskError, is_loss
from ._interrupts import is_from_user
from ._pickling import Codec, Pickled, ResultInput
from ._spool import Spool
from ._sweep import GROUP_SECONDS, Slice, Sweep
from ._unread import Readable, Unread

MAX_GROUP_BYTES = 256 << 10


class Sender(Protocol):
    """What a call needs from the dispatcher that sends it."""

    codec: Codec
    spool: Spool

    def interrupt(self, awaited: Container[object]) -> None:
        """Handles Ctrl-C during a wait for the futures in awaited."""


class Call(Future[Any], Readable):
    """The future of a call. Ctrl-C during result() stops running calls."""

    # is_awaited is set if another call takes this future as an argument.
    # stored then keeps the result as it was received. For a large result that
    # is its file, which a worker still has in its cache.
    is_awaited = False
    stored: ResultInput | Pickled | None = None

    is_stopped = False
    has_written = False  # whether the call changed project files

    def __init__(self, dispatcher: Sender, unread: Unread | None = None):
        super().__init__()
        self.dispatcher = dispatcher
        self.unread = unread

    def __reduce__(self) -> tuple[Any, ...]:
        raise TypeError(
            "A future can't be pickled. Pass it to the call as an argument."
        )

    def set_result(self, result: Any) -> None:
        if self.is_awaited and not self.stored:
            # If pickling fails, the call that depends on this one reports it.
            with contextlib.suppress(Exception):
                self.stored = self.dispatcher.codec.pickle(result)
        super().set_result(result)

    def set_exception(self, error: Any) -> None:
        if is_loss(error) and not self.is_stopped:
            # asyncio reports the unread exceptions of a future that it wraps.
            callbacks = vars(self)["_done_callbacks"]
            modules = [getattr(c, "__module__", None) for c in callbacks]
            if "asyncio.futures" not in modules:
                self.note_failure(error)
        super().set_exception(error)

    def cancel(self) -> bool:
        self.give_up()
        return super().cancel()

    def exception(self, timeout: float | None = None) -> BaseException | None:
        error = super().exception(timeout)

        # concurrent.futures.wait looks at exceptions, but reports none.
        if is_loss(error) and sys._getframe(1).f_globals is not vars(_base):
            self.mark_read(error)
        return error

    def _get_snapshot(self) -> tuple[bool, bool, Any, BaseException | None]:
        """From Python 3.15 on, asyncio calls this in place of result()."""
        if not self.done() or self.cancelled():
            return self.done(), self.cancelled(), None, None
        if (error := self.exception()) is not None:
            return True, False, None, error

        try:
            return True, False, self.result(), None
        except Exception as failure:
            return True, False, None, failure

    def is_among(self, futures: Container[object]) -> bool:
        return self in futures

    def seconds(self, answer: Message) -> float:
        return float(answer["result"][0] / 1e6)

    def take_unstarted(self, answer: Message) -> list[Slice]:
        return []

    def receive(self, answer: Message) -> None:
        self.has_written = "wrote" in answer

        path = answer.get("file")
        if path and self.is_awaited:
            file = self.dispatcher.spool.adopt(path)
            self.stored = ResultInput(file, answer["result"][2])

        settle(self, answer, self.dispatcher.codec)
        if path and not self.stored:
            self.dispatcher.spool.remove(path)

    def result(self, timeout: float | None = None) -> Any:
        try:
            return super().result(timeout)
        except KeyboardInterrupt as interrupt:
            if is_from_user(interrupt):
                self.dispatcher.interrupt([self])
            raise
        except (BrokenPool, TaskError) as error:
            self.mark_read(error)
            raise


class Group(Call):
    """Several calls of one map that share a task.

    The agent runs them one after another; see tasks/aspect/opaque/group.go.
    """

    def __init__(self, dispatcher: Sender, sweep: Sweep) -> None:
        super().__init__(dispatcher)
        self.sweep = sweep
        self.count = 0
        self._args: list[list[Any]] = []  # Worker.call's arguments, per call
        self._slices: list[Slice] = []
        self._bytes = 0

    def add(self, waiting: Slice, max_calls: int) -> None:
        """Moves as many calls as fit from waiting into the group.

        An empty group always takes at least one call.
        """
        before = self.count
        for index, *segments in waiting.encoded(max_calls - before):
            self._bytes += sum(map(len, segments))
            if self._bytes > MAX_GROUP_BYTES and self.count:
                break
            self._args.append([index, self.count, *segments])
            self.count += 1

        self._slices.append(waiting.take(self.count - before))

    def message(self) -> Message:
        first, *others = self._args
        args = [[*first, *self.sweep.preamble], *others]
        return {**self.sweep.about, "group": True, "args": args}

    def seconds(self, answer: Message) -> float:
        """Returns the run time for the window, at least GROUP_SECONDS.

        A shorter time would widen the window until no calls were left waiting
        in the queue to form groups.
        """
        return max(self._run_seconds(answer), GROUP_SECONDS)

    def _run_seconds(self, answer: Message) -> float:
        parts = [part for part in answer["result"] if isinstance(part, list)]
        return float(sum(part[0] for part in parts) / 1e6)

    def _count_ended(self, answer: Message) -> int:
        if "result" not in answer:
            is_cancelled = answer["error"]["reason"] == "cancelled"
            return self.count if is_cancelled else 1

        ended = len(answer["result"])
        self.sweep.record(self.count, ended, self._run_seconds(answer))
        return ended

    def _outcomes(self, answer: Message) -> list[Any]:
        return outcomes_of(answer, self.dispatcher.codec)

    def take_unstarted(self, answer: Message) -> list[Slice]:
        ended = self._count_ended(answer)

        sent = self._slices
        self._slices = []
        for part in sent:
            if ended:
                self._slices.append(part.take(ended))
                ended -= len(self._slices[-1].calls)
        return [part for part in sent if part.calls]

    def receive(self, answer: Message) -> None:
        if not self._slices:  # no call ended, so all are sent again
            return
        if "result" not in answer:
            self.set_exception(outcome_of(answer, self.dispatcher.codec).error)
            return

        outcomes = self._outcomes(answer)
        for part in self._slices:
            part.span.end(part.start, outcomes[:len(part.calls)])
            del outcomes[:len(part.calls)]

        if "file" in answer:
            self.dispatcher.spool.remove(answer["file"])

    def set_exception(self, error: BaseException | None) -> None:
        for part in self._slices:
            part.set_exception(error)


class Chunk(Group):
    """Calls of one Pool.map that the agent treats as a single call.

    In the worker process, _chunk_loop runs them one after another.
    """

    def __init__(
        self, dispatcher: Sender, sweep: Sweep, sizes: ChunkSizes
    ) -> None:
        super().__init__(dispatcher, sweep)
        self._sizes = sizes
        self._parts: list[list[Any]] = []

    def add(self, waiting: Slice, max_calls: int) -> None:
        count = min(len(waiting.calls), max_calls - self.count)
        if not waiting.may_chunk or not count:
            return

        part, size = waiting.chunk_part(count)
        while self._bytes + size > MAX_GROUP_BYTES and count > 1:
            count //= 2
            part, size = waiting.chunk_part(count)
        if self._bytes + size > MAX_GROUP_BYTES and self.count:
            return

        self._parts.append(part)
        self._slices.append(waiting.take(count))
        self._bytes += size
        self.count += count

    def message(self) -> Message:
        chunk = {
            "parts": self._parts,
            "preamble": self.sweep.preamble,
            "is_stateless": self.sweep.is_stateless,
        }
        return {**self.sweep.about, "args": [chunk]}

    def _count_ended(self, answer: Message) -> int:
        if "result" not in answer:
            return self._count_lost(answer["error"]["reason"])

        earlier, last = answer["result"]
        ended: int = earlier[3] + 1
        self._sizes.record_chunk(self.count, ended, self._run_seconds(answer))

        # The next calls may be long too, so they must spread over all slots.
        if isinstance(last, list) and last[0] > CHUNK_SECONDS * 1e6:
            self._sizes.pause()
            self.sweep.group_calls = 1
        return ended

    def _count_lost(self, reason: str) -> int:
        if reason == "cancelled":
            return self.count

        # Send the calls again in groups. There, a crash fails only the call
        # that caused it.
        for part in self._slices:
            part.may_chunk = False
        return 0

    def _outcomes(self, answer: Message) -> list[Any]:
        return outcomes_of_chunk(answer, self.dispatcher.codec)
