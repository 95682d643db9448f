"""Large values, futures as arguments, and results that stay on workers."""

from __future__ import annotations

import re

from .support import Case

# The name of the worker is that of this host.
REMAKE = re.compile(r"scagent: warning: rerunning calls whose results .*")

# Each result has a file in the state directory of the private agent.
LOSE = """
            import glob
            def lose():
                for path in glob.glob("**/blobs/*-cached", recursive=True):
                    os.remove(path)
"""


class Values(Case):
    def output(self, script: str) -> str:
        return REMAKE.sub("notice", super().output(script))

    def test_each_call_has_own_copy_and_sees_mutation(self) -> None:
        self.check(
            """
            import pickle
            def bump(buffer):
                buffer[12345] += 1
                return buffer[12345], type(buffer.obj).__name__
            data = bytearray(3 << 20)
            buffer = pickle.PickleBuffer(data)
            with scagent.Executor(local=True, max_workers=1) as pool:
                before = pool.put(buffer)
                print(*pool.map(bump, [buffer] * 2))
                data[12345] = 5
                print(*pool.map(bump, [buffer, before]))
            """,
            "(1, 'mmap') (1, 'mmap')\n(6, 'mmap') (1, 'mmap')\n",
        )

    def test_future_stands_for_its_value(self) -> None:
        self.check(
            """
            class Box:
                def __init__(self, size): self.data = bytes(size)
            def measure(boxes): return [len(b.data) for b in boxes]
            with scagent.Executor(local=True, max_workers=1) as pool:
                lazy = pool.options(lazy=True)
                boxes = [p.submit(Box, n)
                         for p in (pool, lazy) for n in (1, 300000)]
                sizes = pool.submit(measure, boxes=boxes)
                assert all(type(box.result()) is Box for box in boxes)
            print(sizes.result())
            """,
            "[1, 300000, 1, 300000]\n",
        )

    def test_lazy_result_stays_beside_pattern_without_match(self) -> None:
        self.check(
            """
            def make(*names):
                for name in names: open(name, "w").close()
                return bytes(200000)
            with scagent.Executor(local=True, outputs=["*.a", "*.b"]) as pool:
                lazy = pool.options(lazy=True)
                for part in lazy.submit(make), lazy.submit(make, "one.a"):
                    print(pool.submit(len, part).result(), len(part.result()))
                unfetched = lazy.submit(make)

            assert os.path.exists("one.a")
            try: unfetched.result()
            except RuntimeError: print("held")
            """,
            "200000 200000\n" * 2 + "held\n",
        )

    def test_later_change_of_result_reaches_no_call(self) -> None:
        self.check(
            """
            def gate(path):
                while not os.path.exists(path): time.sleep(0.01)
            with scagent.Executor(local=True, max_workers=2) as pool:
                slow = pool.submit(gate, os.path.abspath("go"))
                done = pool.submit(list)
                done.result()
                fresh = pool.submit(list)
                both = pool.submit(repr, (done, fresh, slow))
                done.result().append(1), fresh.result().append(1)
                open("go", "w").close()
            print(both.result())
            """,
            "([], [], None)\n",
        )

    def test_asyncio_gets_failure_of_fetch(self) -> None:
        self.check(
            """
            import asyncio
            with scagent.Executor(local=True) as pool:
                late = pool.options(lazy=True).submit(bytes, 200000)
            async def main():
                try: await asyncio.wrap_future(late)
                except RuntimeError as error: print("shutdown" in str(error))
            asyncio.run(main())
            """,
            "True\n",
        )

    def test_exception_and_cancellation_pass_along_chain(self) -> None:
        self.check(
            """
            from concurrent.futures import wait
            def fail(path):
                while not os.path.exists(path): time.sleep(0.01)
                raise KeyError(7)
            with scagent.Executor(local=True) as pool:
                chain = [pool.submit(fail, os.path.abspath("go"))]
                for _ in range(3000):
                    chain.append(pool.submit(abs, chain[-1]))
                assert chain[-2].cancel()
                open("go", "w").close()
                wait(chain)
            print(repr(chain[-3].exception()), chain[-1].cancelled())
            """,
            "KeyError(7) True\n",
        )

    def test_lost_results_are_made_again(self) -> None:
        self.check(
            LOSE
            + """
            def grow(data):
                print("made")
                return data + bytes(200000)
            with scagent.Executor(local=True) as pool:
                lazy = pool.options(lazy=True)
                last = lazy.submit(grow, lazy.submit(grow, b""))
                last.exception()
                lose()
                print(pool.submit(len, last).result())
                lose()
                print(len(last.result()))
            """,
            "made\nmade\nnotice\n" + "made\nmade\n400000\n" * 2,
        )

    def test_versions_of_lost_result_are_not_mixed(self) -> None:
        self.check(
            LOSE
            + """
            with scagent.Executor(local=True) as pool:
                lazy = pool.options(lazy=True)
                used, unused = (lazy.submit(os.urandom, 200000) for _ in "ab")
                pool.submit(len, used).result(), unused.exception()
                lose()
                print(pool.submit(len, used).exception().reason)
                print(pool.submit(len, unused).result())
            """,
            "notice\ntemp_changed\n200000\n",
            losses=1,
        )

    def test_dask_graph_gives_local_result(self) -> None:
        self.check(
            """
            from dask import delayed
            parts = [delayed(bytes)(200000 + n) for n in range(4)]
            size = delayed(len)(delayed(b"".join)(parts))
            with scagent.Executor(local=True) as pool:
                print(size.compute(scheduler=pool.get))
            """,
            "800006\n",
        )

    def test_map_pickles_a_callable_object_once(self) -> None:
        self.check("""
            import itertools

            class Counter(list):
                def __reduce__(self):
                    print("pickled")
                    return Counter, ()

                def __call__(self, *row):
                    self.append(row)
                    return len(self)

            with scagent.Executor(1, local=True) as pool:
                others = [1, 2, 3], "abc", itertools.repeat(0), iter((1, 2, 3))
                print(*pool.map(Counter(), range(3), *others))
        """, "pickled\n1 1 1\n")

    def test_map_sees_how_an_iterable_changes_its_callable(self) -> None:
        self.agent("n1")
        self.check("""
            import functools, logging; logging.disable()
            params = {}

            def scale(x, params): return x * params["rate"]
            def of_global(x): return x * params["rate"]
            def closure_of(p): return lambda x: x * p["rate"]

            def rates():
                for params["rate"] in 1, 1, 2, 3, 1:
                    yield 10

            class Rates(list):
                def __iter__(self): return rates()

            pool = scagent.Executor()
            def detach(*args): return pool.detach(*args).results()
            ways = pool.map, pool.options(retry=1).map, detach

            partial = functools.partial(scale, params=params)
            for function in partial, of_global, closure_of(params):
                for way in ways:
                    for items in rates(), Rates():
                        got = list(way(function, items))
                        assert got == [10, 10, 20, 30, 10], (function, got)
        """)

    def test_workers_drop_the_results_of_an_ended_executor(self) -> None:
        self.agent("caller")
        self.agent("worker")
        self.check("""
            def large_files():
                files = os.scandir("worker/blobs")
                return [f for f in files if size(f) > 2000000]

            def size(file):
                try:
                    return file.stat().st_size
                except OSError:
                    return 0

            with scagent.Executor(flags=["-on=worker"]) as pool:
                kept = pool.options(lazy=True).submit(os.urandom, 3000000)
                pool.submit(bytes.upper, kept).result()
                assert large_files()

            while large_files():
                time.sleep(0.01)
        """)

    def test_worker_caches_only_results_that_have_a_future(self) -> None:
        self.agent("n1")
        self.agent("n2")
        self.check("""
            import glob
            def cached():
                files = glob.glob("n2/blobs/*-cached")
                sizes = {os.path.getsize(f) // 1_000_000 for f in files}
                return sizes - {0, 1}  # this package, with or without bytecode

            with scagent.Executor(where='name == "n2"') as pool:
                assert list(pool.map(bytes, [2_000_000])) == [bytes(2_000_000)]
                pool.submit(bytes, 3_000_000).result()
                while 3 not in cached(): time.sleep(0.01)
                print(cached())
        """, "{3}\n")
