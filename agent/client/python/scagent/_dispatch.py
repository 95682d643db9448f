"""Queues calls for the bridge, and completes their futures."""

from __future__ import annotations

import atexit
import collections
import itertools
import os
import sys
import threading
from collections.abc import Container
from concurrent.futures import Future
from typing import Any

from ._bridge import Bridge, Message
from ._calls import Call, Chunk, Group
from ._errors import BrokenPool
from ._exit_status import ExitCheck
from ._interrupts import is_interactive
from ._lanes import Lanes
from ._log import Log
from ._notices import warn
from ._pickling import Codec, Pickled
from ._prints import Printer
from ._spool import File, Spool
from ._sweep import Encoded, Slice, Span, Sweep
from ._unread import Unread
from ._variables import Variables
from ._window import Window
from ._worker import MODULES, call_args

_IN_GROUP: Message = {}
_live: set[Dispatcher] = set()


class Dispatcher:
    """Owns the bridge and the spool, and closes both when it ends.

    One thread sends calls. Another receives answers and runs callbacks.
    """

    def __init__(
        self,
        bridge: Bridge,
        spool: Spool,
        codec: Codec,
        limit: int | None,
        variables: Variables,
    ) -> None:
        self.broken: BrokenPool | None = None
        self.unread = Unread()
        self._bridge = bridge
        self.spool = spool
        self.codec = codec
        self._variables = variables
        self._has_project = codec.modules.project is not None
        self._ids = itertools.count()
        self._index_lock = threading.RLock()
        self._next_index = 0
        self._ended = threading.Event()
        self._disowned = False

        # The lock guards the fields below. Callbacks never run while it is
        # held.
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)
        self._closing = False
        self._needs_scan = False
        self._running: dict[int, tuple[Call, Message]] = {}
        self._shared: set[File] = set()
        self._inputs: dict[str, File] = {}  # the newest shared files, by name
        self._expected: set[Future[Any]] = set()
        self._pending_shares = 0
        self._requests: list[Message] = []
        self._pending: collections.deque[tuple[Call | Slice | None, Message]]
        self._pending = collections.deque()
        self._lanes: Lanes[Call] = Lanes()
        self.window = Window(bridge.ready.get("slots", 0), limit)

        _live.add(self)
        self._sender = threading.Thread(target=self._send, daemon=True)
        self._receiver = threading.Thread(target=self._receive, daemon=True)
        self._sender.start()
        self._receiver.start()

    def check_open(self) -> None:
        if self._disowned:
            raise RuntimeError(
                "This executor belongs to the parent process. "
                "Create a new one after the fork."
            )
        if self.broken:
            self.unread.is_known_broken = True
            raise _copy(self.broken)
        if self._closing:
            raise RuntimeError("cannot schedule new futures after shutdown")

    def next_index(self) -> int:
        """Returns the SCAGENT_INDEX for a call that is being submitted.

        Calls are numbered here, as their grouping into tasks depends on
        timing.
        """
        return self.take_indexes(1)

    def ask_for_scan(self) -> None:
        """Requests a new scan of the project before more calls are sent."""
        if self._has_project:
            with self._lock:
                self._needs_scan = True

    def variables_for_call(self) -> Message:
        """Returns message fields with the script's environment variables.

        Without a project, none are sent, and it may warn about that.
        """
        if self._has_project:
            return {"secrets": self._variables.for_project()}

        self._variables.warn_of_missing(self.codec.modules.names)
        return {}

    def submit(self, pickled: Pickled, unread: Unread | None) -> Call:
        call = Call(self, unread)
        args = call_args(self.next_index(), pickled.segments)
        message = {**pickled.about, "args": args}
        with self._lock:
            self.check_open()
            self.enqueue(call, message, pickled.files, urgent=False)
        return call

    def take_indexes(self, count: int) -> int:
        """Reserves count consecutive indexes, and returns the first."""
        with self._index_lock:
            first = self._next_index
            self._next_index += count
        return first

    def submit_span(
        self,
        sweep: Sweep,
        calls: list[Encoded],
        first_index: int | None = None,
    ) -> Span:
        span = Span(sweep, len(calls), first_index)
        with self._lock:
            self.check_open()
            self._share_new_modules()

            sweep.unsent += len(calls)
            self._pending.append((Slice(span, 0, calls), _IN_GROUP))
            if self._has_room():
                self._changed.notify()
        return span

    def _share_new_modules(self) -> None:
        if sources := self.codec.modules.take_update():
            self.share(self.spool.store([sources]), MODULES)
            if not self._has_project:
                self._variables.warn_of_missing(self.codec.modules.names)

    def expect(self, future: Future[Any]) -> None:
        """Keeps the dispatcher running until forget is called for the future.

        Use it for a future whose calls will be enqueued later.
        """
        with self._lock:
            self.check_open()
            self._expected.add(future)

    def forget(self, future: Future[Any]) -> None:
        with self._lock:
            self._expected.discard(future)
            self._changed.notify()

    def enqueue(
        self, call: Call, message: Message, files: set[File], urgent: bool
    ) -> None:
        message["id"] = next(self._ids)

        with self._lock:
            if self.broken:
                raise _copy(self.broken)
            if own := files - self._shared:
                message["files"] = {file: file.path for file in own}

            self._share_new_modules()
            if urgent and not self._pending_shares:
                self._pending.appendleft((call, message))
            else:
                self._pending.append((call, message))

            if self._has_room():
                self._changed.notify()

    def request(self, message: Message, call: Call | None = None) -> None:
        """Sends a message that needs no slot, bypassing the queue.

        If call is given, it receives the answer.
        """
        with self._lock:
            if call and self.broken:
                raise _copy(self.broken)
            if call:
                message["id"] = next(self._ids)
                self._running[message["id"]] = call, message

            self._requests.append(message)
            self._changed.notify()

    def share(self, file: File, name: str) -> None:
        """Makes a spool file an input of all later calls, under name."""
        with self._lock:
            self._shared.add(file)
            self._inputs[name] = file
            self._pending_shares += 1
            self._pending.append((None, {"inputs": [f"{file.path}:{name}"]}))

    def shared_inputs(self) -> dict[str, File]:
        """Returns the shared inputs that the next call would get, by name."""
        with self._lock:
            self._share_new_modules()
            return dict(self._inputs)

    def cancel_pending(self) -> None:
        """Cancels the queued calls that don't fit into the window.

        It fills the window first, in case the sending thread is behind.
        """
        with self._lock:
            self._requests += self._fill_window()
            self._changed.notify()
        self._cancel_unsent(None)

    def _cancel_unsent(self, only: Container[object] | None) -> None:
        with self._lock:
            calls: list[Future[Any] | Slice]
            calls = [*self._expected, *(c for c, _ in self._pending if c)]
            calls += self._lanes.waiting()

            # Copy slices, as the sending thread may split one as soon as the
            # lock is released.
            calls = [c.copy() if isinstance(c, Slice) else c for c in calls]

        for call in calls:
            if only is None or call in only:
                call.cancel()

    def stop(self, only: Container[object] | None = None) -> None:
        """Cancels pending calls, and stops running ones."""
        self._cancel_unsent(only)
        with self._lock:
            for number, (call, _) in self._running.items():
                if only is None or call.is_among(only):
                    call.is_stopped = True
                    self._requests.append({"cancel": number})
            self._changed.notify()

    def interrupt(self, awaited: Container[object]) -> None:
        """Handles Ctrl-C during a wait for the futures in awaited.

        An interactive session stops only those calls. A script stops all
        calls.
        """
        self.stop(awaited if is_interactive() else None)

    def close(self) -> None:
        """Stops accepting calls. The threads exit after the last answer."""
        if self._disowned:
            return

        with self._lock:
            self._closing = True
            self._changed.notify()

    def is_closing(self) -> bool:
        return self._closing

    def is_receiving_thread(self) -> bool:
        return threading.current_thread() is self._receiver

    def wait(self) -> None:
        if self._disowned or self.is_receiving_thread():
            return

        try:
            self._ended.wait()
        except KeyboardInterrupt:
            self.stop()
            raise

    def disown(self) -> None:
        self._disowned = True
        self._bridge.disown()

    def _is_drained(self) -> bool:
        is_busy = self._pending or self._running or self._expected
        return self._closing and not is_busy and self._lanes.is_empty()

    def _send(self) -> None:
        while messages := self._await_messages():
            for path in self.spool.take_unused():
                messages.append({"forget": path})
            self._bridge.send(messages)
        self._bridge.send([{"end": True}])

    def _await_messages(self) -> list[Message]:
        """Waits for messages to send. An empty list means shutdown."""
        with self._lock:
            while True:
                messages = self._requests + self._fill_window()
                self._requests.clear()
                if messages and self._needs_scan:
                    self._needs_scan = False
                    messages.insert(0, {"scan": True})

                if messages or self._is_drained():
                    return messages
                self._changed.wait()

    def _has_room(self) -> bool:
        return len(self._running) - len(self._lanes.sent) < self.window.size()

    def _fill_window(self) -> list[Message]:
        messages = self._fill_lanes()
        while self._pending and self._has_room():
            if not self._pending[0][0] and not self._lanes.is_empty():
                break  # calls in the lanes still need the old shared files

            call, message = self._pending.popleft()
            if not call:
                self._pending_shares -= 1
                messages.append(message)
            elif isinstance(call, Slice):
                if not call.done():
                    messages.append(self._start_group(call))
            elif self._lanes.accept(call, message):
                messages += self._fill_lanes()
            elif self._start(call, message):
                messages.append(message)
        return messages

    def _fill_lanes(self) -> list[Message]:
        return self._lanes.fill(self.window.size(), self._start)

    def _start(self, call: Call, message: Message) -> bool:
        is_wanted = call.set_running_or_notify_cancel()
        if is_wanted:
            self._running[message["id"]] = call, message
        return is_wanted

    def _start_group(self, first: Slice) -> Message:
        sweep = first.span.sweep
        group = Group(self, sweep)
        max_calls = sweep.group_calls

        sizes = sweep.chunk_sizes
        if sizes and first.may_chunk and sizes.next_calls():
            group = Chunk(self, sweep, sizes)
            max_calls = sizes.next_calls()

        # The next calls may be long, so all slots must get some.
        share = (sweep.unsent - 1) // (2 * self.window.workers()) + 1
        max_calls = min(max_calls, share)

        waiting: Slice | None = first
        while waiting:
            group.add(waiting, max_calls)
            if waiting.calls:
                self._pending.appendleft((waiting, _IN_GROUP))
                break
            waiting = self._pop_slice_of(sweep)

        sweep.unsent -= group.count
        message = {"id": next(self._ids), **group.message()}
        self._running[message["id"]] = group, message
        return message

    def _pop_slice_of(self, sweep: Sweep) -> Slice | None:
        head = self._pending[0][0] if self._pending else None
        if not isinstance(head, Slice) or head.span.sweep is not sweep:
            return None

        self._pending.popleft()
        return None if head.done() else head

    def _receive(self) -> None:
        log = Log(self.codec.modules.project, self.codec.notices)
        printer = Printer(log)
        try:
            while (message := self._bridge.receive()) is not None:
                if "id" in message:
                    self._finish(message)
                elif "slots" in message:
                    self._resize(message["slots"])
                elif "progress" in message:
                    self.codec.notices.progress(message["progress"])
                else:
                    printer.add(message)

            if not self._is_drained():
                raise BrokenPool("The scagent process exited unexpectedly.")
        except BrokenPool as error:
            self._fail_all(error)
        except BaseException as error:
            self._fail_all(BrokenPool(f"Can't process a result: {error!r}"))
        finally:
            self._sender.join()
            self._bridge.close()
            self.spool.close()
            _live.discard(self)
            self._ended.set()

    def _resize(self, slots: int) -> None:
        with self._lock:
            self.window.slots = slots
            self._changed.notify()

    def _finish(self, answer: Message) -> None:
        with self._lock:
            call, message = self._running.pop(answer["id"])
            for part in reversed(call.take_unstarted(answer)):
                part.span.sweep.unsent += len(part.calls)
                self._pending.appendleft((part, _IN_GROUP))
                if call.is_stopped:
                    part.cancel()

            if not self._pending and not self._running:
                self.window.reset()  # the next calls may be long ones
            elif "result" in answer:
                self.window.record(call.seconds(answer))

            was_in_lane = self._lanes.finish(answer["id"])
            if self._pending or self._closing or was_in_lane:
                self._changed.notify()

        try:
            if "files" in message and "result" in answer:
                for file in message["files"]:
                    self.spool.note_upload(file)
            call.receive(answer)
        except BaseException:
            # This breaks the executor. Put the call back, so that _fail_all
            # fails it along with the others.
            with self._lock:
                self._running[answer["id"]] = call, message
            raise

    def _fail_all(self, error: BrokenPool) -> None:
        with self._lock:
            self.broken = error
            calls: list[Call | Slice]
            calls = [call for call, _ in self._running.values()]
            unsent = [call for call, _ in self._pending]
            for pending in [*unsent, *self._lanes.waiting()]:
                if pending and pending.set_running_or_notify_cancel():
                    calls.append(pending)

            self._running.clear()
            self._pending.clear()
            self._lanes = Lanes()
            self.close()

        if calls:
            warn(f"all pending calls failed: {error}")

        for call in calls:
            if not call.done():
                call.set_exception(_copy(error))


def _copy(error: BrokenPool) -> BrokenPool:
    """Copies an error, as raising the same one again grows its traceback."""
    copy = BrokenPool(*error.args)
    copy.__cause__ = error.__cause__
    return copy


@atexit.register
def _finish_all() -> None:
    """Waits at exit for unfinished calls, or stops them after Ctrl-C."""
    uncaught = getattr(sys, "last_value", None)
    for dispatcher in list(_live):
        dispatcher.close()
        if isinstance(uncaught, KeyboardInterrupt):
            dispatcher.stop()

    for dispatcher in list(_live):
        dispatcher.wait()


def _disown_all() -> None:
    while _live:
        _live.pop().disown()


ExitCheck()
if sys.platform != "win32":
    os.register_at_fork(after_in_child=_disown_all)
