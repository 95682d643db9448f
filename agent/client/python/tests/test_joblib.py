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
