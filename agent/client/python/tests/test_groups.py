"""Short calls of map share tasks, and behave as single ones."""

from __future__ import annotations

from .support import Case


class Groups(Case):
    def test_calls_share_tasks_but_no_files(self) -> None:
        self.check(
            """
            def work(n):
                open(".mine", "x").close()
                large = bytes(200000 * (n % 700 == 0))
                return n, large, os.environ["SCAGENT_TASK_ID"]
            with scagent.Executor(local=True, max_workers=1) as pool:
                numbers, large, tasks = zip(*pool.map(work, range(2000)))
            assert list(numbers) == list(range(2000))
            print(sum(map(len, large)), len(set(tasks)) < 2000)
            """,
            "600000 True\n",
        )

    def test_crash_repeats_no_call(self) -> None:
        self.check(
            """
            log = os.path.abspath("log")
            def work(n):
                with open(log, "a") as file: print(n, file=file)
                if n == 777: os._exit(3)
            with scagent.Executor(local=True, max_workers=1) as pool:
                results = pool.map(work, range(2000))
            assert sorted(map(int, open(log))) == list(range(2000))
            try:
                for last, _ in enumerate(results): pass
            except scagent.TaskError as error:
                print(last, "3" in str(error))
            """,
            "776 True\n",
        )

    def test_map_keeps_no_result_that_it_has_yielded(self) -> None:
        self.check("""
            import weakref
            with scagent.Executor(local=True) as pool:
                results = pool.map(lambda i: {i}, range(3))
            assert weakref.ref(next(results))() is None
        """)
