"""Runs calls that take futures as arguments or leave results on workers.

Each such call is a Node, and the calls behind its futures are its parents. A
node is sent once all its parents have results. It remembers them, so it can
run again if its worker loses its result. A result that stays on a worker is
called held.

Only the graph's thread changes nodes, by running queued steps one at a time.
"""

from __future__ import annotations

import functools
import queue
import sys
import threading
import weakref
from collections.abc import Container
from concurrent.futures import CancelledError, Future
from typing import Any, Callable

from ._answers import read_report
from ._bridge import Message
from ._calls import Call
from ._dispatch import Dispatcher
from ._errors import TaskError
from ._pickling import Pickled, ResultInput
from ._state import FILE_PREFIX
from ._unread import Unread
from ._worker import call_args

HELD_LOST = "held_lost"

# How many times one call's lost result is recomputed before giving up.
MAX_REMAKES = 5


class Graph:
    """Owns the thread that updates the nodes of one executor."""

    def __init__(self, dispatcher: Dispatcher) -> None:
        self.dispatcher = dispatcher
        self._steps: queue.SimpleQueue[Callable[[], object] | None]
        self._steps = queue.SimpleQueue()

        self._thread = threading.Thread(
            target=_serve, args=(self._steps,), daemon=True
        )
        self._thread.start()
        weakref.finalize(self, self._steps.put, None).atexit = False

    def later(self, step: Callable[..., object], *args: object) -> None:
        """Queues a step. Any thread may call it, and so may a finalizer."""
        self._steps.put(functools.partial(step, *args))

    def after(self, future: Future[Any], step: Callable[[], object]) -> None:
        steps = [step]  # popped, as a future never drops its callbacks
        future.add_done_callback(lambda _: self.later(steps.pop()))

    def is_own_thread(self) -> bool:
        return threading.current_thread() is self._thread

    def wait(self, future: Future[Any], timeout: float | None) -> Any:
        """Waits for a future's result. In a step, it runs other steps too."""
        while self.is_own_thread() and not future.done():
            if step := self._steps.get():
                step()
        return future.result(timeout)

    def expect(self, future: Future[Any]) -> None:
        """Delays shutdown until the future and its callbacks are done."""
        self.dispatcher.expect(future)
        forget = self.dispatcher.forget
        future.add_done_callback(functools.partial(self.later, forget))

    def submit(
        self, pickled: Pickled, lazy: bool, unread: Unread | None
    ) -> Call:
        future = (LazyCall if lazy else Call)(self.dispatcher, unread)
        node = Node(self, pickled, future)
        self.expect(future)

        if isinstance(future, LazyCall):
            future.node = node
            node.users = 1
            weakref.finalize(future, self.later, node.release).atexit = False

        self.later(node.begin)
        self.after(future, node.end_if_cancelled)
        return future


def _serve(steps: queue.SimpleQueue[Callable[[], object] | None]) -> None:
    while step := steps.get():
        step()
        del step  # it could keep a result alive while the thread waits


class LazyCall(Call):
    """A future whose large result stays on a worker until it is asked for."""

    node: Node
    _fetching: Call | None = None
    _fetch_lock = threading.Lock()

    def result(self, timeout: float | None = None) -> Any:
        value = super().result(timeout)
        if value is not _ON_WORKER:
            return value

        if self.node.graph.dispatcher.is_receiving_thread():
            raise RuntimeError(
                "Can't download a lazy result in the callback of a future "
                "that isn't lazy. Call result() outside the callback."
            )

        with self._fetch_lock:
            last = self._fetching
            if not last or last.done() and last.exception() is not None:
                last = self._fetching = self._begin_fetch()
        return self.node.graph.wait(last, timeout)

    def exception(self, timeout: float | None = None) -> BaseException | None:
        error = super().exception(timeout)

        # asyncio.wrap_future hangs if result() raises after exception() has
        # returned None. So for asyncio, download the result now, and return
        # any error from that.
        asyncio = sys.modules.get("asyncio")
        if error is None and asyncio and _is_called_by(asyncio.futures):
            try:
                self.result(timeout)
            except Exception as failure:
                return failure
        return error

    def _begin_fetch(self) -> Call:
        dispatcher = self.node.graph.dispatcher
        if dispatcher.is_closing() and not dispatcher.broken:
            raise RuntimeError(
                "Can't download a lazy result after shutdown. "
                "Call result() before the executor shuts down."
            )

        fetching = Call(dispatcher)
        fetching.set_running_or_notify_cancel()
        self.node.graph.expect(fetching)

        self.node.graph.later(self.node.fetch, fetching)
        return fetching


_ON_WORKER = object()


def _is_called_by(module: object) -> bool:
    return sys._getframe(2).f_globals is vars(module)


class _Exchange(Call):
    """A request to the bridge, whose result is the raw answer message."""

    def __init__(self, node: Node) -> None:
        super().__init__(node.graph.dispatcher)
        self._node = node

    def set_running_or_notify_cancel(self) -> bool:
        is_wanted = super().set_running_or_notify_cancel()
        return is_wanted and self._node.mark_running()

    def is_among(self, futures: Container[object]) -> bool:
        return self._node._future in futures

    def receive(self, answer: Message) -> None:
        self.set_result(answer)


class Node:
    """One call of the graph, with all that is needed to run it again."""

    def __init__(self, graph: Graph, pickled: Pickled, future: Call) -> None:
        self.graph = graph
        self._files = pickled.files
        self._about = pickled.about
        self._has_single_user = bool(pickled.about.get("single_use"))
        self._lazy = isinstance(future, LazyCall)
        self._parents = {
            number: self._parent_for(parent)
            for number, parent in pickled.futures.items()
        }
        self._args = call_args(graph.dispatcher.next_index(), pickled.segments)

        # The future that the user got. It is None once it is done.
        self._future: Call | None = future
        self._marked = threading.Lock()

        # made is the outcome of the latest attempt to compute the result.
        # _answer is the bridge's answer if a worker holds the result.
        self.made = Call(graph.dispatcher)
        self._answer: Message = {}
        self._remakes = 0

        # How many references keep the held result from being dropped: one for
        # the user's future, and one for each unfinished child.
        self.users = 0

        # _uses counts the results and downloads that were derived from the
        # held result. While there are any, a recomputed result must have the
        # same bytes. _used lists the parents whose _uses include this node.
        self._uses = 0
        self._used: list[Node] = []

    def _parent_for(self, future: Future[Any]) -> Node | Call:
        dispatcher = self.graph.dispatcher
        if not isinstance(future, Call) or future.dispatcher is not dispatcher:
            raise TypeError(
                "A future can only be an argument in the executor that "
                "created it. Pass its result() instead."
            )

        future.mark_read()  # this call inherits its failure
        if isinstance(future, LazyCall):
            return future.node

        future.is_awaited = True
        if not future.done():
            return future

        # Take a snapshot, as the caller may mutate the result before this call
        # is sent.
        snapshot = Call(dispatcher)
        snapshot.is_awaited = True
        _copy_outcome(future, snapshot)
        return snapshot

    def _lazy_parents(self) -> list[Node]:
        return [p for p in self._parents.values() if isinstance(p, Node)]

    def _input_name(self) -> str:
        return f"{FILE_PREFIX}{self._answer['held']['blob']}"

    def mark_running(self) -> bool:
        """Marks the future as running, and returns False if it was cancelled.

        The dispatcher's sending thread calls this too.
        """
        future = self._future
        if future and self._marked.acquire(blocking=False):
            return future.set_running_or_notify_cancel()
        return not self.made.done() and not (future and future.cancelled())

    def begin(self) -> None:
        for parent in self._lazy_parents():
            parent.users += 1
        self._await_parents(list(self._parents.values()))

    def release(self) -> None:
        self.users -= 1
        self._drop_if_unused()

    def _drop_if_unused(self) -> None:
        if not self.users and self._answer:
            task = self._answer["held"]["task"]
            self.graph.dispatcher.request({"drop": task})

    def _await_parents(self, left: list[Node | Call]) -> None:
        while left and not self.made.done():
            made = _outcome_of(left.pop())
            if not made.done():
                left.append(made)
                self.graph.after(made, lambda: self._await_parents(left))
                return

            if (error := _error_of(made)) is not None:
                self._fail(error)

        try:
            if not self.made.done():
                self._send()
        except Exception as failure:
            self._fail(failure)

    def _send(self) -> None:
        dispatcher = self.graph.dispatcher
        held = {p: p._answer for p in self._lazy_parents() if p._answer}
        values = {n: _value_of(p) for n, p in self._parents.items()}
        pickled = dispatcher.codec.pickle(values)

        message = {
            **self._about,
            "args": [*self._args, pickled.segments],
            "held": {p._input_name(): p._answer["held"] for p in held},
            "lazy": self._lazy,
        }
        exchange = _Exchange(self)
        files = self._files | pickled.files

        if any(_outcome_of(p).has_written for p in self._parents.values()):
            dispatcher.ask_for_scan()

        # Calls with parents jump the queue, so that few results are held at a
        # time.
        dispatcher.enqueue(exchange, message, files, bool(self._parents))
        self.graph.after(exchange, lambda: self._receive(exchange, held))

    def _receive(self, exchange: Call, held: dict[Node, Message]) -> None:
        if self.made.done():  # it was cancelled
            return

        try:
            answer = exchange.result()
            is_outdated = any(p._differs_from(a) for p, a in held.items())
            if held and _is_loss(answer):
                self._remake_parents(held, answer["error"]["message"])
            elif is_outdated:
                self._await_parents(list(self._parents.values()))
            else:
                self._accept(answer, list(held))
        except BaseException as error:
            if isinstance(error, TaskError):
                self.graph.dispatcher.codec.notices.report_loss(error)
            self._fail(error)

    def _differs_from(self, answer: Message) -> bool:
        blob = answer.get("held", {}).get("blob")
        return bool(self._answer.get("held", {}).get("blob") != blob)

    def _remake_parents(self, held: dict[Node, Message], why: str) -> None:
        named = [p for p, a in held.items() if a["held"]["blob"] in why]
        for parent in named or held:
            parent._remake(held[parent], why)
        self._await_parents(list(self._parents.values()))

    def _remake(self, lost: Message, why: str) -> None:
        """Recomputes a lost result, unless that has been started already."""
        if self._answer is not lost or not self.made.done():
            return

        self._remakes += 1
        if self._remakes > MAX_REMAKES:
            raise TaskError(why, "lost", lost["worker"])

        while self._used and not self._uses:
            self._used.pop()._uses -= 1

        self.graph.dispatcher.codec.notices.report_remake(lost["worker"])

        # Store the result in a file this time. A file outlives its process,
        # and any worker can read it.
        self._about.pop("single_use", None)

        self.graph.dispatcher.request({"drop": lost["held"]["task"]})
        self.made = Call(self.graph.dispatcher)
        self.graph.later(self.begin)

    def _contradicts_a_use(self, answer: Message) -> bool:
        """Reports whether a recomputed result differs from one already used.

        A result with a single user is exempt: that user runs again too, and
        its own result is compared instead.
        """
        if self._has_single_user or not self._uses:
            return False
        return "held" in answer and self._differs_from(answer)

    def _accept(self, answer: Message, used: list[Node]) -> None:
        if self._contradicts_a_use(answer):
            raise TaskError(
                "A lost result was recomputed, and differs from the value "
                "that another call has already used. Make the function "
                "deterministic (seed it), or don't use lazy=True.",
                "temp_changed",
                answer["worker"],
            )

        self._used += used
        for parent in used:
            parent._uses += 1

        if "held" in answer:
            read_report(answer, self.graph.dispatcher.codec)
            self._answer = answer
            self.made.set_result(_ON_WORKER)
            self._drop_if_unused()
        else:
            self._answer = {}
            self.made.is_awaited = self._lazy or "file" in answer
            self.made.receive(answer)
        self._end()

    def end_if_cancelled(self) -> None:
        if self._future and self._future.cancelled():
            self._fail(CancelledError())

    def _fail(self, error: BaseException) -> None:
        if self._future and isinstance(error, CancelledError):
            self._future.cancel()

        self.made.set_exception(error)
        self._end()

    def _end(self) -> None:
        for parent in self._lazy_parents():
            parent.release()

        self.mark_running()
        future, self._future = self._future, None
        if future and not future.cancelled():
            _copy_outcome(self.made, future)

    def fetch(self, into: Call) -> None:
        """Downloads the held result, and completes the future into with it."""
        held = self._answer
        if not self.made.done():
            self.graph.after(self.made, lambda: self.fetch(into))
            return
        if not held or _error_of(self.made) is not None:
            _copy_outcome(self.made, into)
            return

        exchange = _Exchange(self)
        self.graph.after(exchange, lambda: self._fetched(exchange, held, into))
        try:
            self.graph.dispatcher.request({"fetch": held["held"]}, exchange)
        except Exception as error:
            exchange.set_exception(error)

    def _fetched(self, exchange: Call, held: Message, into: Call) -> None:
        try:
            answer = exchange.result()
            if _is_loss(answer):
                self._remake(held, answer["error"]["message"])
                self.fetch(into)
            else:
                self._uses += 1
                into.receive({**held, **answer})
        except BaseException as error:
            into.set_exception(error)


def _outcome_of(parent: Node | Call) -> Call:
    return parent.made if isinstance(parent, Node) else parent


def _value_of(parent: Node | Call) -> object:
    if isinstance(parent, Node) and parent._answer:
        return ResultInput(parent._input_name(), parent._answer["result"][2])

    made = _outcome_of(parent)
    return made.stored or made.result(0)


def _error_of(done: Future[Any]) -> BaseException | None:
    return CancelledError() if done.cancelled() else done.exception()


def _is_loss(answer: Message) -> bool:
    return bool(answer.get("error", {}).get("reason") == HELD_LOST)


def _copy_outcome(done: Call, to: Call) -> None:
    if (error := _error_of(done)) is not None:
        to.set_exception(error)
        return

    to.has_written = done.has_written
    to.stored = done.stored if to.is_awaited else None
    to.set_result(done.result())
