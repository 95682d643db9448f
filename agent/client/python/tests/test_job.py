"""Detached sweeps."""

from .support import Case


class JobTest(Case):
    def test_another_process_gets_results_exceptions_and_files(self) -> None:
        self.agent("one", "-slots", "5")
        self.write("model.py", "FACTOR = 3")
        self.output("""
            import dataclasses, model, pathlib
            @dataclasses.dataclass
            class Score:
                value: int
                weights: bytes
            class Diverged(Exception): pass

            def train(n, data, go=os.path.abspath("go")):
                while not os.path.exists(go): time.sleep(0.01)
                if n == 2: raise Diverged(n)
                pathlib.Path(f"{n}.pt").write_text(str(n))
                return Score(n * model.FACTOR, data * n)

            with scagent.Executor(outputs=["*.pt"]) as pool:
                job = pool.detach(train, range(4), [bytes(500_000)] * 4)
                assert pool.submit(lambda: Score(1, b"")).result().value
            pathlib.Path("id").write_text(job.id)
        """)

        self.check("""
            import unittest
            class Diverged(Exception): pass

            job = scagent.Job(open("id").read())
            futures = job.futures()
            assert not futures[0].done()
            os.mkdir("go")

            assert len(futures[3].result().weights) == 1_500_000
            assert open("3.pt").read() == "3"
            assert "in train" in str(futures[2].exception().__cause__)

            results = job.results()
            print(next(results).value, next(results).value)
            unittest.TestCase().assertRaises(Diverged, next, results)
        """, "0 3\n")

    def test_results_follow_cancel_and_retry(self) -> None:
        self.agent("one", "-slots", "1")
        self.output("""
            import concurrent.futures
            def work(n, go=os.path.abspath("go")):
                while n and not os.path.exists(go): time.sleep(0.01)
                return n

            job = scagent.Executor().detach(work, range(4))
            futures = job.futures()
            assert futures[0].result() == 0
            job.cancel()
            concurrent.futures.wait(futures)
            assert futures[3].cancelled()
            os.mkdir("go")
        """)

        self.scagent("retry", "last")
        self.check("\nprint(*scagent.Job('last').results())", "0 1 2 3\n")

    def test_commands_show_a_sweep_without_its_machinery(self) -> None:
        self.agent("one")
        self.write("data", "old")
        self.output("""
            import concurrent.futures
            def fit(n, model):
                print("epoch")
                return 1 / n

            pool = scagent.Executor(inputs=["data"], outputs=["*"])
            job = pool.detach(fit, [1, 0], [object()] * 2)
            concurrent.futures.wait(job.futures())
            assert not os.path.exists("_scagent_entry.py")
        """)

        said = self.output("""
            for command in "logs", "status", "retry":
                os.system(f"$SCAGENT_PROGRAM {command} last 2>&1")
        """)
        self.assertIn("fit(1, <object>): epoch", said)
        self.assertIn("as originally submitted", said)
        self.assertNotRegex(said, "scagent-returned|changed(,| locally)")

    def test_private_agent_and_other_jobs_are_refused(self) -> None:
        self.agent("one")
        self.scagent("submit", "true")
        self.check("""
            import unittest
            raises = unittest.TestCase().assertRaisesRegex

            with raises(scagent.TaskError, "needs an agent running"):
                scagent.Executor(local=True).detach(abs, [1])
            with raises(scagent.TaskError, "created with detach"):
                next(scagent.Job("last").results())
            with raises(scagent.BrokenPool, "unheard"):
                scagent.Job("unheard").futures()
        """)
