"""A call is a whole task: its failure, its files and options."""

from .support import Case


class TaskTest(Case):
    def test_exception_fails_its_task_with_name_and_traceback(self) -> None:
        self.agent("one")
        self.check("""
            def train(rate): return 1 / rate
            with scagent.Executor() as pool:
                error = pool.submit(train, 0).exception()
                assert type(error) is ZeroDivisionError

                got = []
                try:
                    got.extend(pool.map(train, range(-500, 1)))
                except ZeroDivisionError:
                    print(len(got))
        """, "500\n")

        self.assertIn("2 failed", self.scagent("tasks"))
        self.assertIn("train", self.scagent("status", "last"))
        self.assertIn("line 2, in train\n", self.scagent("logs", "last"))

    def test_outputs_come_back_beside_a_large_result(self) -> None:
        self.check("""
            from pathlib import Path
            def save(name, size):
                Path(name).parent.mkdir(exist_ok=True)
                Path(name).write_text(name)
                return bytes(size)

            pool = scagent.Executor(local=True, outputs=["*.pt"])
            names, sizes = ["a.pt", "b.pt", "c.pt"], [1, 200_000, 5_000_000]
            assert list(map(len, pool.map(save, names, sizes))) == sizes

            lazy = pool.options(outputs=["logs/*.txt"], lazy=True)
            assert len(lazy.submit(save, "logs/d.txt", 200_000).result())
            for name in [*names, "logs/d.txt"]:
                assert Path(name).read_text() == name

            assert pool.submit(int).result() == 0
            assert not Path(".scagent-result").exists()
        """)

    def test_lost_writes_get_one_warning_each(self) -> None:
        output = self.output("""
            def save(name): open(name, "w").close()

            with scagent.Executor(local=True) as pool:
                list(pool.map(save, ["model.txt"] * 3))
                list(pool.options(outputs="same").map(save, ["same"] * 3))
        """)
        for text in "save wrote model.txt", "returned same":
            self.assertEqual(output.count(text), 1, output)

    def test_options_apply_to_their_calls_within_one_job(self) -> None:
        self.agent("one", "-slots", "2", "-resource", "licence=1")
        self.check("""
            def read(*names): return [os.environ.get(n) for n in names]
            def second():
                assert os.environ["SCAGENT_ATTEMPT"] == "2"
            def wait_for(go):
                while not os.path.exists(go): time.sleep(0.01)

            pool = scagent.Executor(flags=["-wait-workers", "1s"])
            names = "SCAGENT_SLOTS", "OMP_NUM_THREADS"
            wide = pool.options(slots=2)
            assert wide.submit(read, *names).result() == ["2", "2"]
            assert pool.submit(read, *names).result() == ["1", None]

            assert not pool.options(retry=1).submit(second).exception()
            assert type(pool.submit(second).exception()) is AssertionError

            late = pool.options(timeout=0.2).submit(time.sleep, 3600)
            assert late.exception().reason == "timeout"
            absent = pool.options(need={"absent": 1}).submit(int)
            assert absent.exception().reason == "no_worker"

            licensed = pool.options(need={"licence": 1})
            waiting = licensed.map(wait_for, [os.path.abspath("go")] * 20)
            pool.submit(os.mkdir, os.path.abspath("go")).result()
            assert len(list(waiting)) == 20
        """, losses=1)
        self.assertEqual(self.scagent("tasks").count("main.py"), 1)

    def test_flags_hedge_a_call_before_the_shutdown(self) -> None:
        self.agent("one")
        self.agent("two")
        self.check("""
            def work(n):
                if n == 5 and os.environ["SCAGENT_ATTEMPT"] == "1":
                    time.sleep(3600)
                return n
            pool = scagent.Executor(flags=["-hedge"])
            print(sum(pool.map(work, range(6))))
        """, "15\n")

    def test_positional_arguments_and_max_tasks_per_child(self) -> None:
        self.check("""
            pool = scagent.Executor(
                1, "a context", os.putenv, ("A", "1"),
                max_tasks_per_child=3, local=True)
            pids = list(pool.map(lambda _: os.getpid(), range(9)))
            print([pids.count(pid) for pid in set(pids)])
        """, "[3, 3, 3]\n")

    def test_host_home_is_the_home_of_the_user(self) -> None:
        self.check(
            """
            def is_own(): return os.path.samefile(os.environ["HOME"], ".")
            for wanted in False, True:
                with scagent.Executor(local=True, host_home=wanted) as pool:
                    print(pool.submit(is_own).result())
            """,
            "True\nFalse\n",
        )
