"""The backend for joblib."""

from .support import Case


class JoblibTest(Case):
    def test_loops_share_warm_processes(self) -> None:
        self.check("""
            from joblib import Parallel, delayed, parallel_backend
            scagent.register_joblib(local=True, max_workers=1)

            def pids():
                return set(Parallel()(delayed(os.getpid)() for _ in range(4)))

            with parallel_backend("scagent"):
                first = pids()
                got = Parallel()(delayed(lambda x: -x)(i) for i in range(500))
                assert got == [-i for i in range(500)]
                assert pids() == first != {os.getpid()}
        """)

    def test_failed_loop_stops_its_calls(self) -> None:
        self.check("""
            import multiprocessing, threading, unittest
            from joblib import Parallel, delayed
            scagent.register_joblib(local=True)
            raises = unittest.TestCase().assertRaises

            def sleep(times, **options):
                loop = Parallel(-1, backend="scagent", **options)
                return loop(delayed(time.sleep)(t) for t in times)

            raises(ValueError, sleep, [-1, 3600, 3600])
            raises(TypeError, sleep, [0] * 20 + [threading.Lock()] * 2000)
            raises(multiprocessing.TimeoutError, sleep, [3600], timeout=0.1)
            assert sleep([0]) == [None]
        """)

    def test_nested_loops_use_threads_and_then_none(self) -> None:
        self.check("""
            from joblib import Parallel, delayed, effective_n_jobs
            scagent.register_joblib(local=True)

            def jobs(depth):
                own = [(effective_n_jobs(None), effective_n_jobs(3))]
                if not depth:
                    return own
                assert Parallel(2)([delayed(os.getpid)()]) == [os.getpid()]
                return own + Parallel(2)([delayed(jobs)(depth - 1)])[0]

            print(*Parallel(2, backend="scagent")([delayed(jobs)(1)])[0])
        """, "(1, 3) (1, 1)\n")

    def test_loop_runs_in_a_forked_child(self) -> None:
        self.agent("w")
        self.output("""
            import multiprocessing
            from joblib import Parallel, delayed
            scagent.register_joblib()
            def loop(): return Parallel(2, "scagent")([delayed(abs)(-1)])

            assert loop() == [1]
            with multiprocessing.get_context("fork").Pool(1) as children:
                assert children.apply(loop) == [1]
        """)

    def test_one_job_needs_no_pool(self) -> None:
        self.check("""
            from joblib import Parallel, delayed
            scagent.register_joblib(addr=f"unix://{os.getcwd()}/absent")
            loop = Parallel(1, backend="scagent")
            assert loop([delayed(os.getpid)()]) == [os.getpid()]
        """)

    def test_processes_change_with_the_initializer(self) -> None:
        self.check("""
            import inspect
            from joblib import Parallel, delayed, parallel_backend
            text = ""
            def add(letter):
                global text
                text += letter
            scagent.register_joblib(
                local=True, max_workers=1, initializer=add, initargs="a")

            calls = [delayed(lambda: (text, os.getpid()))()]
            def run(**options):
                with parallel_backend("scagent", **options):
                    return Parallel()(calls)[0]

            first = run(initializer=add, initargs="b")
            print(first[0], run()[0])
            assert run(initializer=add, initargs="b") == first
            if inspect.getfullargspec(Parallel).varkw:  # from joblib 1.5 on
                loop = Parallel(2, "scagent", initializer=add, initargs="b")
                assert loop(calls) == [first]
            print(run(initializer=add, initargs="c")[0])
        """, "ab a\nac\n")

    def test_each_batch_gets_fresh_globals(self) -> None:
        self.check("""
            from joblib import Parallel, delayed
            seen, large, kept, step = [], bytearray(1 << 20), None, 1
            class Counter:
                calls = 0
                def add(self, n): return n + step

            def prepare():
                global kept, counter
                kept, counter = [], Counter()

            def trial():
                global made
                is_new = "made" not in globals()
                made = True
                seen.append(1)
                kept.append(1)
                large[0] += 1
                Counter.calls += 1
                return is_new, len(seen), large[0], Counter.calls, len(kept)

            scagent.register_joblib(
                local=True, max_workers=1, initializer=prepare)
            loop = Parallel(2, "scagent", batch_size=1)
            print(*loop([delayed(trial)()] * 2))
            print(*loop([delayed(lambda: counter.add(1))()]))
        """, "(True, 1, 1, 1, 1) (True, 1, 1, 1, 2)\n2\n")

    def test_write_to_a_memmap_is_an_error(self) -> None:
        self.check("""
            import numpy, unittest
            from joblib import Parallel, delayed
            scagent.register_joblib(local=True)
            raises = unittest.TestCase().assertRaisesRegex

            def run(f, *args):
                return Parallel(2, "scagent")([delayed(f)(*args)])[0]
            def fill(array):
                array[0] = 7
                return array.sum()

            table = numpy.memmap("table.bin", shape=4, mode="w+")
            table[:] = 1
            for args in [table], [table[1:]], [numpy.asarray(table)]:
                raises(ValueError, "Return the values", run, fill, *args)
            raises(ValueError, "Return the values", run, lambda: fill(table))

            private = numpy.memmap("table.bin", mode="c")
            print(run(sum, table), run(fill, table.copy()), run(fill, private))
        """, "4 10 10\n")

    def test_threads_are_limited(self) -> None:
        self.check("""
            from joblib import Parallel, delayed, parallel_backend
            names = "OMP_NUM_THREADS", "MKL_NUM_THREADS"
            for name in names: os.environ.pop(name, None)
            def show(**options):
                with parallel_backend("scagent", **options):
                    print(*Parallel()(map(delayed(os.getenv), names)))

            with scagent.Executor(local=True) as pool:
                print(*pool.map(os.getenv, names))

            scagent.register_joblib(
                local=True, max_workers=2, slots=2, env={names[1]: 7})
            show()

            scagent.register_joblib(local=True)
            show()
            os.environ[names[0]] = "5"
            show()
            show(inner_max_num_threads=3)
        """, "None None\n2 7\n1 1\n5 1\n3 3\n")
