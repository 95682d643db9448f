"""Pool. test/suites/python/cpython_pool.py runs the tests of CPython."""

from __future__ import annotations

import itertools
import multiprocessing
import multiprocessing.pool
import os
import pickle
import threading
import time
import unittest
from collections.abc import Iterator
from typing import Any

import scagent

from .support import Case


class TestMethods(unittest.TestCase):
    pool: scagent.Pool

    @classmethod
    def setUpClass(cls) -> None:
        cls.pool = scagent.Pool(2, local=True)
        cls.addClassCleanup(cls.pool.terminate)

    def test_invalid_arguments(self) -> None:
        self.assertRaises(ValueError, scagent.Pool, 0)
        self.assertRaises(ValueError, scagent.Pool, maxtasksperchild=0.5)
        self.assertRaises(TypeError, scagent.Pool, initializer=1)
        self.assertRaises(ValueError, self.pool.imap, abs, [1], 0)
        self.assertRaises(ValueError, self.pool.map, abs, [1], 0)
        self.assertRaises(ValueError, self.pool.join)
        self.assertRaises(NotImplementedError, pickle.dumps, self.pool)

    def test_starmap_accepts_rows_of_any_length(self) -> None:
        rows = [[1, 2], (3, 5, 4), range(7)]
        for chunksize in None, 2:
            self.assertEqual(
                self.pool.starmap(max, rows, chunksize), [2, 5, 6]
            )

    def test_short_calls_share_tasks(self) -> None:
        def task(_: int) -> str:
            return os.environ["SCAGENT_TASK_ID"]

        for method in "map", "imap", "imap_unordered":
            ids = list(getattr(self.pool, method)(task, range(1000)))
            self.assertEqual(len(set(ids)), 1000)
            self.assertTrue(any(f"{one}-1" in ids for one in ids), method)

    def test_map_raises_the_error_of_the_first_item(self) -> None:
        errors: list[BaseException] = []
        result = self.pool.map_async(int, "1a2b", None, None, errors.append)

        self.assertRaisesRegex(ValueError, "'a'", result.get)
        self.assertFalse(result.successful())
        self.assertEqual(len(errors), 1)

    def test_imap_continues_after_an_error(self) -> None:
        results = self.pool.imap(int, "1a2")
        self.assertEqual(next(results), 1)
        self.assertRaises(ValueError, next, results)
        self.assertEqual(list(results), [2])

    def test_imap_ends_after_a_failed_chunk(self) -> None:
        results = self.pool.imap(int, "123a56", chunksize=2)
        self.assertEqual([next(results), next(results)], [1, 2])
        self.assertRaises(ValueError, next, results)
        self.assertEqual(list(results), [])

    def test_imap_yields_while_its_iterable_blocks(self) -> None:
        release = threading.Event()

        def items() -> Iterator[int]:
            yield -1
            release.wait()

        results = self.pool.imap(abs, items())
        self.assertEqual(next(results), 1)
        self.assertRaises(multiprocessing.TimeoutError, results.next, 0.01)

        release.set()
        self.assertEqual(list(results), [])

    def test_unpicklable_result(self) -> None:
        standard: Any = multiprocessing.pool
        with self.assertRaisesRegex(standard.MaybeEncodingError, "lock"):
            self.pool.apply(lambda: threading.Lock())

        with self.assertRaises(TypeError):
            self.pool.apply(lambda: pickle.dumps(threading.Lock()))

    def test_failed_callback_is_logged(self) -> None:
        with self.assertLogs("scagent", "ERROR"):
            result = self.pool.apply_async(int, [0], callback=lambda x: 1 / x)
            self.assertEqual(result.get(), 0)

    def test_crash_fails_only_its_call(self) -> None:
        self.assertRaises(scagent.TaskError, self.pool.apply, os._exit, [3])
        self.assertEqual(self.pool.apply(abs, [-1]), 1)


class TestLifeCycle(Case):
    def pool(self, *args: Any, **options: Any) -> scagent.Pool:
        pool = scagent.Pool(*args, local=True, **options)
        self.addCleanup(pool.terminate)
        return pool

    def test_join_waits_for_unread_results_and_callbacks(self) -> None:
        pool = self.pool(retry=1)  # it forms no groups
        values: list[int] = []
        results = pool.imap_unordered(abs, range(100))
        pool.apply_async(int, [1], callback=values.append)

        pool.close()
        self.assertRaises(ValueError, pool.apply, abs, [1])
        pool.join()

        self.assertEqual(values, [1])
        self.assertEqual(sorted(results), list(range(100)))

    def test_imap_reads_an_endless_iterable_as_calls_end(self) -> None:
        pool = self.pool(1)
        counter = itertools.count()
        results = pool.imap(time.sleep, (600 for _ in counter))

        self.assertRaises(multiprocessing.TimeoutError, results.next, 0.5)
        pool.terminate()
        self.assertLess(next(counter), 10)
        self.assertRaises(scagent.TaskError, next, results)

    def test_terminated_calls_have_no_result(self) -> None:
        errors: list[BaseException] = []
        with self.pool() as pool:
            result = pool.map_async(
                time.sleep, [600] * 9, error_callback=errors.append
            )

        self.assertFalse(result.ready())
        self.assertRaises(ValueError, result.successful)
        self.assertRaises(multiprocessing.TimeoutError, result.get, 0)
        self.assertRaisesRegex(scagent.TaskError, "terminate", result.get)
        self.assertEqual(errors, [])

    def test_callback_may_terminate(self) -> None:
        pool = self.pool(1)
        first = pool.apply_async(abs, [-1], None, lambda _: pool.terminate())
        self.assertEqual(first.get(), 1)
        pool.join()

    def test_maxtasksperchild_replaces_processes(self) -> None:
        pool = self.pool(1, maxtasksperchild=1)
        self.assertEqual(len(set(pool.map(lambda _: os.getpid(), "abc"))), 3)

    def test_dropped_pool_finishes_its_calls_and_ends(self) -> None:
        self.check("""
            import threading
            results = scagent.Pool(local=True).imap(abs, range(50))
            print(sum(results))

            while threading.active_count() > 1:
                time.sleep(0.01)
        """, "1225\n")

    def test_exit_terminates(self) -> None:
        self.check("""
            def start(value):
                global offset
                offset = value

            pool = scagent.Pool(1, start, [10], local=True)
            print(pool.map(lambda x: x + offset, [1, 2]))
            pool.imap(time.sleep, iter(lambda: 600, 0))
        """, "[11, 12]\n")

    def test_interrupt_stops_the_calls(self) -> None:
        self.check("""
            import signal
            signal.signal(signal.SIGALRM, signal.default_int_handler)

            with scagent.Pool(1, local=True) as pool:
                try:
                    signal.alarm(1)
                    pool.map(time.sleep, [600] * 9)
                except KeyboardInterrupt:
                    print(pool.apply(abs, [-1]))
        """, "1\n")

    def test_number_of_cores_warns_of_unused_slots(self) -> None:
        self.agent("n1", "-slots", "5")
        output = self.output("""
            os.cpu_count = lambda: 3
            for processes in None, 2, 3:
                scagent.Pool(processes).terminate()
        """)
        self.assertEqual(output.count("\n"), 2, output)  # with the hint
        self.assertRegex(output, r"Pool\(3\) .* of the 5 slots")

    def test_end_logs_the_first_unread_exception(self) -> None:
        output = self.output("""
            import contextlib
            pool = scagent.Pool(1, local=True)
            with contextlib.suppress(ValueError): pool.map(int, "ab")
            with contextlib.suppress(ValueError): next(pool.imap(int, "c"))
            pool.apply_async(int, ["d"], error_callback=str).wait()

            pool.apply_async(int, ["first"]).wait()
            pool.map_async(int, "e1f")
            pool.imap(int, "g")
            assert len(pool._pool) == 1
            pool.close()
            pool.join()
        """)
        self.assertRegex(output, "^scagent: .* 4 unread exceptions.*'first'\n")
        self.assertEqual(output.count("scagent: warning: "), 1)

    def test_exceptions_can_be_read_after_the_pool_has_ended(self) -> None:
        self.check("""
            import contextlib, gc
            with scagent.Pool(1, local=True) as pool:
                results = [pool.apply_async(int, [text]) for text in "ab"]
                pool.close()
                pool.join()

            with contextlib.suppress(ValueError): results[0].get()
            del pool
            gc.collect()
            with contextlib.suppress(ValueError): results[1].get()
        """)

    def test_exception_of_a_kept_result_is_logged_at_exit(self) -> None:
        output = self.output("""
            with scagent.Pool(1, local=True) as pool:
                pool.apply_async(int, ["dropped"])
                kept = pool.apply_async(int, ["kept"])
                pool.close()
                pool.join()
            print("the end", flush=True)
        """)

        before, _, after = output.partition("the end")
        self.assertRegex(before, "1 unread exception.*'dropped'")
        self.assertRegex(after, "1 unread exception.*'kept'")

    def test_objects_of_one_host_are_explained(self) -> None:
        self.check("""
            import multiprocessing
            from multiprocessing.shared_memory import SharedMemory
            memory = SharedMemory(create=True, size=1)
            memory.unlink()  # as on another host

            context = multiprocessing.get_context("fork")
            with context.Manager() as manager, scagent.Pool(local=True) as p:
                for f, arg in [
                    (len, manager.list()),
                    (str, memory),
                    (SharedMemory, memory.name),
                ]:
                    try: print(p.apply(f, [arg]))
                    except Exception as error:
                        assert "Hosts can't share a" in str(error), error
        """)


class TestGenerators(Case):
    def test_generator_of_callable_gets_one_warning(self) -> None:
        output = self.output("""
            import random

            class Study:
                def __init__(self, generator):
                    self.generator = generator

                def draw(self, _):
                    return (self.generator or random).random()

            if __name__ == "__main__":
                with scagent.Pool(2, local=True) as pool:
                    pool.map(Study(None).draw, range(3))
                    print("with a generator", flush=True)
                    for _ in range(2):
                        pool.map(Study(random.Random()).draw, range(3))
        """)

        before, _, after = output.partition("with a generator")
        self.assertNotIn("random generator", before)
        self.assertEqual(after.count("draw carries a random generator"), 1)
