"""Calls, results and errors, on one executor."""

import asyncio
import concurrent.futures
import contextlib
import io
import operator
import os
import sys
import threading
from pathlib import Path

import scagent

from .support import Case, until


class Refused(Exception):
    def __init__(self, host: str, port: int) -> None:
        super().__init__(f"{host}:{port}")
        self.port = port


class Slotted(Exception):
    __slots__ = ("axis",)

    def __init__(self, axis: int) -> None:
        self.axis = axis


def refuse() -> None:
    raise Refused("db", 5432)


def raise_with_lock() -> None:
    raise ValueError("busy", threading.Lock())


class FuturesTest(Case):
    pool: scagent.Executor

    @classmethod
    def setUpClass(cls) -> None:
        cls.pool = scagent.Executor(local=True, max_workers=1)
        cls.addClassCleanup(cls.pool.shutdown)

    def test_keywords_reach_the_function(self) -> None:
        future = self.pool.submit(dict, fn=1, self=2)
        self.assertEqual(future.result(), {"fn": 1, "self": 2})

    def test_map_keeps_the_order_with_any_chunksize(self) -> None:
        for size in (1, 7, 100):
            got = self.pool.map(
                operator.mul, range(30), range(40), chunksize=size
            )
            self.assertEqual(list(got), [x * x for x in range(30)])

    def test_map_times_out(self) -> None:
        gate = self.dir / "gate"
        with self.assertRaises(concurrent.futures.TimeoutError):
            next(self.pool.map(until, [gate.exists], timeout=0.05))
        gate.touch()
        self.pool.submit(int).result()

    def test_only_a_pending_call_can_be_cancelled(self) -> None:
        gate = self.dir / "gate"
        first = self.pool.submit(until, gate.exists)
        self.pool.submit(int)
        last = self.pool.submit(Path.touch, self.dir / "ran")
        until(first.running)
        cancelled = first.cancel(), last.cancel()

        gate.touch()
        self.pool.submit(int).result()
        self.assertEqual(cancelled, (False, True))
        self.assertFalse((self.dir / "ran").exists())

    def test_exception_keeps_its_type_fields_and_traceback(self) -> None:
        error = self.pool.submit(refuse).exception()
        assert isinstance(error, Refused), error
        self.assertEqual((str(error), error.port), ("db:5432", 5432))
        self.assertIn('raise Refused("db", 5432)', str(error.__cause__))

    def test_exception_keeps_its_slots(self) -> None:
        self.assertEqual(self.pool.submit(Slotted, 5).result().axis, 5)

    def test_exit_arrives_as_an_exception(self) -> None:
        with self.assertRaises(SystemExit) as caught:
            self.pool.submit(sys.exit, 3).result()
        self.assertEqual(caught.exception.code, 3)

    def test_values_that_cannot_travel_fail_their_call(self) -> None:
        argument = self.pool.submit(id, threading.Lock())
        result = self.pool.submit(lambda: threading.Lock())
        self.assertRaisesRegex(TypeError, "pickle", argument.result)
        self.assertRaisesRegex(TypeError, "pickle", result.result)

    def test_exception_with_an_unpicklable_part_keeps_its_type(self) -> None:
        with self.assertRaisesRegex(ValueError, "busy.*lock"):
            self.pool.submit(raise_with_lock).result()

    def test_result_may_exceed_limit_of_json(self) -> None:
        size = 200 << 20
        self.assertEqual(len(self.pool.submit(bytes, size).result()), size)

    def test_crash_costs_one_call(self) -> None:
        self.assertRaises(
            scagent.TaskError, self.pool.submit(os._exit, 9).result
        )
        self.assertEqual(self.pool.submit(abs, -1).result(), 1)

    def test_large_values_travel_both_ways_repeatedly(self) -> None:
        data = bytearray(os.urandom(2 << 20))
        for first in (0, 0, 1, 0):
            data[0] = first
            self.assertTrue(self.pool.submit(bytes, data).result() == data)

    def test_each_call_gets_its_own_copy_of_a_callable_object(self) -> None:
        items = list(range(50_000))
        self.assertEqual(list(self.pool.map(items.pop, [0, 0])), [0, 0])

    def test_prints_reach_the_caller(self) -> None:
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.pool.submit(print, "hello").result()
        self.assertEqual(output.getvalue(), "hello\n")

    def test_asyncio_awaits_a_call(self) -> None:
        async def main() -> int:
            loop = asyncio.get_running_loop()
            return await loop.run_in_executor(self.pool, len, "abc")

        self.assertEqual(asyncio.run(main()), 3)
