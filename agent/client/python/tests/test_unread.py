"""What happens to a failure that scagent caused and that nobody has read."""

from __future__ import annotations

import importlib.util
import sys
import textwrap
import unittest

from .support import Case

PRELUDE = """
import asyncio, atexit, contextlib, gc
from concurrent import futures

def crash(*_): os._exit(7)
def caught(): return contextlib.suppress(scagent.TaskError, scagent.BrokenPool)
"""

EXECUTOR = "scagent.Executor(2, local=True)"
POOL = "scagent.Pool(2, local=True)"
BROKEN = "(2, initializer=lambda: 1 / 0, local=True)"
UNREAD = f"future = {EXECUTOR}.submit(crash)\n"
MESSAGE = "error: the script never read a call's failure"


class UnreadCase(Case):
    def end(self, script: str) -> tuple[int, str]:
        process = self.start(PRELUDE + textwrap.dedent(script))
        output, _ = process.communicate()
        return process.returncode, output


class WithBlock(UnreadCase):
    def blocks(self, pool: str, raises: bool, *bodies: str) -> None:
        script = ""
        for body in bodies:
            script += "try:\n"
            script += f"    with {pool} as pool:\n"
            script += textwrap.indent(body, " " * 8) + "\n"
            script += "except (scagent.TaskError, scagent.BrokenPool):\n"
            script += f"    assert {raises}, {body!r}\n"
            script += f"else: assert not {raises}, {body!r}\n"

        status, output = self.end(script)
        self.assertEqual(status, 0, output)

    def test_executor_raises(self) -> None:
        self.blocks(
            EXECUTOR,
            True,
            "pool.submit(crash)",
            "pool.map(crash, [1, 2])",
            "pool.map(crash, [1, 2], chunksize=2)",
            "def late(n): return n and crash(time.sleep(1))\n"
            "results = pool.map(late, [0, 1]); time.sleep(1)\n"
            "next(results); results.close()",
            "pool.options(slots=1).submit(crash)",
            "pool.options(lazy=True).submit(crash)",
            "pool.submit(str, pool.submit(crash))",
            "f = pool.submit(crash); futures.wait([f])\n"
            "futures.wait([f], return_when=futures.FIRST_EXCEPTION)",
            "pool.submit(crash)\nwith caught(): pool.submit(crash).result()",
        )

    def test_executor_does_not_raise(self) -> None:
        self.blocks(
            EXECUTOR,
            False,
            "pool.submit(int, 'a'); pool.map(int, 'a')",
            "pool.options(timeout=0.1).submit(time.sleep, 600)",
            "with caught(): pool.submit(crash).result()",
            "pool.submit(crash).add_done_callback(lambda f: f.exception())",
            "pool.options(lazy=True).submit(crash).add_done_callback(\n"
            "    lambda f: (time.sleep(1), f.exception()))",
            "with caught(): list(pool.map(crash, range(4)))",
            "with caught(): list(pool.options(slots=1).map(crash, range(4)))",
            "with caught(): list(pool.map(crash, range(4), chunksize=2))",
            "parents = [pool.submit(crash), pool.submit(crash)]\n"
            "pool.submit(max, *parents).exception()",
        )

    def test_pool_raises(self) -> None:
        self.blocks(
            POOL,
            True,
            "pool.apply_async(crash).wait()",
            "pool.map_async(lambda n: crash() if n else 1 / n, [0, 1]).wait()",
            "pool.imap(crash, [1]); pool.close(); pool.join()",
        )

    def test_pool_does_not_raise(self) -> None:
        self.blocks(
            POOL,
            False,
            "pool.apply_async(time.sleep, [600])",
            "pool.apply_async(crash, error_callback=str).wait()",
            "r = pool.apply_async(crash); r.wait(); r.successful()",
            "with caught(): pool.map(crash, range(3))",
            "with caught(): list(pool.imap_unordered(crash, range(3)))\n"
            "pool.close(); pool.join()",
        )

    def test_broken_pool_is_one_failure(self) -> None:
        executor = "scagent.Executor" + BROKEN
        self.blocks(executor, True, "pool.submit(int)")
        pool = "scagent.Pool" + BROKEN
        self.blocks(pool, True, "pool.apply_async(int).wait()")
        self.blocks(
            executor,
            False,
            "with caught(): pool.submit(int); pool.submit(int).result()",
            "futures.wait([pool.submit(int)])\nwith caught(): pool.submit(id)",
        )

    def test_exception_in_flight_is_kept(self) -> None:
        status, output = self.end(f"""
            with contextlib.suppress(KeyError), {EXECUTOR} as pool:
                pool.submit(crash)
                raise KeyError
            print("went on")
        """)
        self.assertIn("went on", output)
        self.assertEqual(status, 120, output)

    def test_loss_in_flight_stands_for_the_others(self) -> None:
        self.blocks(
            EXECUTOR, True, "pool.submit(crash); pool.submit(crash).result()"
        )

    def test_asyncio_keeps_its_rules(self) -> None:
        status, output = self.end(f"""
            async def main():
                with {EXECUTOR} as pool, caught():
                    later = pool.submit(lambda: crash(time.sleep(1)))
                    calls = pool.submit(crash), later
                    await asyncio.gather(*map(asyncio.wrap_future, calls))
            asyncio.run(main())
        """)
        self.assertEqual(status, 0, output)

    @unittest.skipUnless(importlib.util.find_spec("dask"), "needs Dask")
    def test_dask_reports_its_own_failures(self) -> None:
        self.blocks(
            EXECUTOR,
            False,
            *(
                "import dask\n"
                "tasks = [dask.delayed(crash)(n) for n in range(2)]\n"
                f"with caught(): dask.compute(*tasks, scheduler={scheduler})"
                for scheduler in ("pool", "pool.get")
            ),
        )


class ExitStatus(UnreadCase):
    def test_status(self) -> None:
        for ending, want in {
            "": 120,
            "del future; gc.collect()": 120,
            "sys.exit(0)": 120,
            "raise ValueError": 1,
            "sys.ps1 = '>>> '": 0,
        }.items():
            with self.subTest(ending):
                status, output = self.end(UNREAD + ending)
                self.assertEqual(status, want, output)
                self.assertEqual(output.count(MESSAGE), 1, output)

    @unittest.skipIf(sys.version_info[:2] == (3, 12), "can't fork at exit")
    def test_own_status_is_kept(self) -> None:
        self.assertEqual(self.end(UNREAD + "sys.exit(3)")[0], 3)

    def test_runner_keeps_its_status(self) -> None:
        script = "sys.argv[0] = '/usr/bin/pytest'\n" + UNREAD
        self.assertEqual(self.end(script)[0], 0)

    def test_pool(self) -> None:
        script = f"pool = {POOL}; pool.apply_async(crash).wait()"
        self.assertEqual(self.end(script)[0], 120)

    def test_shutdown_is_complete(self) -> None:
        script = "atexit.register(print, 'handler', end='!')\n"
        script += "file = open('out', 'w'); file.write('data')\n"
        for ending in "", "sys.exit()":
            with self.subTest(ending):
                status, output = self.end(script + UNREAD + ending)
                self.assertEqual((status, output.count("handler!")), (120, 1))
                self.assertEqual((self.dir / "out").read_text(), "data")

    def test_failure_can_be_read_late(self) -> None:
        status, output = self.end(f"""
            atexit.register(lambda: second.exception())
            pool = {EXECUTOR}
            first, second = pool.submit(crash), pool.submit(crash)
            pool.shutdown()
            first.exception()
        """)
        self.assertEqual(status, 0, output)

    def test_forked_child_succeeds(self) -> None:
        status, output = self.end(f"""
            with {EXECUTOR} as pool:
                future = pool.submit(crash)
                futures.wait([future])
                if child := os.fork():
                    assert os.waitpid(child, 0)[1] == 0
                    future.exception()
        """)
        self.assertEqual(status, 0, output)

    @unittest.skipUnless(importlib.util.find_spec("joblib"), "needs joblib")
    def test_joblib_reports_its_own_failures(self) -> None:
        status, output = self.end("""
            import joblib
            scagent.register_joblib(local=True, max_workers=2)
            with caught(), joblib.parallel_backend("scagent"):
                joblib.Parallel(2)(joblib.delayed(crash)() for _ in range(4))
        """)
        self.assertEqual(status, 0, output)
