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
                return n, large, os.environ["SCAGENT_TASK_ID"].split("-")[0]
            with scagent.Executor(local=True, max_workers=1) as pool:
                numbers, large, tasks = zip(*pool.map(work, range(2000)))
            assert list(numbers) == list(range(2000))
            print(sum(map(len, large)), len(set(tasks)) < 2000)
            """,
            "600000 True\n",
        )

    def test_index_counts_all_calls_in_the_order_of_submission(self) -> None:
        self.check("""
            def index(*_): return int(os.environ["SCAGENT_INDEX"])
            def index_of_child(_):
                return int(os.popen("echo $SCAGENT_INDEX").read())

            # A large argument travels alone, and a list needs cloudpickle.
            rows = [0] * 498 + [bytes(200000), []]
            with scagent.Executor(2, local=True) as pool:
                first = pool.submit(index)
                second = pool.submit(index, first)
                short = pool.map(index, rows * 2)
                children = pool.map(index_of_child, range(50))
                last = pool.submit(index)

            got = [first.result(), second.result(), *short, *children]
            assert [*got, last.result()] == list(range(1053))
        """)

    def test_each_call_has_an_id_that_names_its_task(self) -> None:
        self.agent("one")
        ids = self.output("""
            with scagent.Executor() as pool:
                print(*pool.map(os.getenv, ["SCAGENT_TASK_ID"] * 1000))
        """).split()
        self.assertEqual(len(set(ids)), 1000)

        call = max(ids, key=len)
        task, _ = call.split("-")
        self.assertIn(f'"{task}"', self.scagent("status", "-json", call))

    def test_map_calls_a_replaced_submit(self) -> None:
        self.check(
            """
            from unittest import mock
            class Doubling(scagent.Executor):
                def submit(self, fn, n): return super().submit(fn, 2 * n)
            with Doubling(local=True) as pool:
                print(*pool.map(lambda n: n + 1, range(3)))

            with scagent.Executor(local=True) as pool:
                pool.submit = mock.Mock(wraps=pool.submit)
                print(sum(pool.map(abs, range(4))), pool.submit.call_count)
            """,
            "1 3 5\n6 4\n",
        )

    def test_crash_repeats_no_call(self) -> None:
        self.check(
            """
            log = os.path.abspath("log")
            def work(n):
                with open(log, "a") as file: print(n, file=file)
                if n == 777: os._exit(3)
            pool = scagent.Executor(local=True, max_workers=1)
            results = pool.map(work, range(2000))
            pool.shutdown()
            assert sorted(map(int, open(log))) == list(range(2000))
            try:
                for last, _ in enumerate(results): pass
            except scagent.TaskError as error:
                print(last, "3" in str(error))
            """,
            "776 True\n",
            losses=1,
        )

    def test_map_keeps_no_result_that_it_has_yielded(self) -> None:
        self.check("""
            import weakref
            with scagent.Executor(local=True) as pool:
                results = pool.map(lambda i: {i}, range(3))
            assert weakref.ref(next(results))() is None
        """)

    def test_items_share_their_bookkeeping_but_no_callable(self) -> None:
        self.check("""
            import dataclasses
            from unittest import mock
            from scagent._dispatch import Dispatcher

            @dataclasses.dataclass
            class Pixel:
                x: int
            class Shader:
                def __init__(self): self.seen = [bytes(20000)]
                def __call__(self, pixel):
                    self.seen.append(pixel)
                    return pixel.x + len(self.seen)

            original = Dispatcher.submit_span
            spy = mock.create_autospec(original, side_effect=original)
            Dispatcher.submit_span = spy

            with scagent.Pool(local=True) as pool:
                got = pool.map(Shader(), map(Pixel, range(1000)))
            assert got == list(range(2, 1002))
            assert 0 < spy.call_count < 20, spy.call_count
        """)
