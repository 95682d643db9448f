"""Calls get the command line of a script, and with import_main its top."""

import subprocess
import sys
import textwrap

from .support import PACKAGE, Case, needs_mounts

PRELUDE = f"import os, sys; sys.path.append({str(PACKAGE)!r}); import scagent"


class ProgramCase(Case):
    def program(self, name: str, text: str) -> None:
        self.write(f"work/{name}", PRELUDE + textwrap.dedent(text))

    def python(self, *args: str, typed: str = "") -> str:
        return subprocess.run(
            [sys.executable, "-B", *args],
            cwd=self.dir / "work",
            env=self.env,
            input=typed,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ).stdout


class CommandLine(ProgramCase):
    def test_imports_and_calls_see_it_and_lists_do_not(self) -> None:
        self.agent("n1")
        self.program("chosen.py", "\nwords = sys.argv[:]")
        self.program("run.py", """
            import chosen, logging
            logging.disable()  # detach has a notice
            def look(_=0): return chosen.words, sys.argv

            with scagent.Executor(initializer=look) as pool:
                assert pool.submit(look).result() == look()
                job = pool.detach(look, [0])
                assert list(job.results()) == [look()]
                print(job.id)
        """)

        for start in ["run.py"], ["-m", "run"]:
            job = self.python(*start, "--key", "sesame").strip()
            self.assertRegex(job, r"^\S+$")

        for command in ["status"], ["status", "-json"], ["logs"]:
            self.assertNotIn("sesame", self.scagent(*command, job))

    def test_that_of_a_test_runner_or_a_prompt_stays(self) -> None:
        self.program("sesame.py", """
            with scagent.Executor(local=True, import_main=True) as pool:
                print("got", pool.submit(lambda: sys.argv[1:]).result())
        """)

        for output in (
            self.python("-m", "unittest", "sesame"),
            self.python("-i", "-", "word", typed="import sesame\n"),
        ):
            self.assertIn("got []", output)
            self.assertIn("import_main=True has no effect", output)


class ImportMain(ProgramCase):
    def test_calls_give_what_spawn_gives(self) -> None:
        self.agent("n1")
        self.write("work/config.py", "SCALE = 1; known = []")
        self.write("work/plugin.py", "import config; config.known += ['p']")
        self.program("run.py", """
            import config, plugin
            import dataclasses, enum, joblib, logging, multiprocessing
            import threading
            logging.disable()  # detach has a notice
            config.SCALE = int(sys.argv[1])
            lock = threading.Lock()
            Kind = enum.Enum("Kind", "A B")

            @dataclasses.dataclass
            class Point: x: int
            class Refusal(Exception): pass
            kinds = {Point: Kind.B}

            def refuse(): raise Refusal
            def prepare(): lock.locked()
            def work(p):
                with lock: scaled = Point(p.x * config.SCALE)
                return scaled, kinds[type(p)], config.known, __name__

            if __name__ == "__main__":
                points = [Point(1), Point(2)]
                with multiprocessing.get_context("spawn").Pool(1) as pool:
                    want = pool.map(work, points)

                with scagent.Pool(import_main=True) as pool:
                    assert pool.map(work, points) == want

                with scagent.Executor(import_main=True) as pool:
                    assert list(pool.map(lambda p: work(p), points)) == want
                    assert list(pool.detach(work, points).results()) == want
                    assert type(pool.submit(refuse).exception()) is Refusal

                    graph = {"a": (Point, 1), "b": (work, "a")}
                    assert pool.get(graph, "b") == want[0]

                scagent.register_joblib(import_main=True)
                with joblib.parallel_backend("scagent", initializer=prepare):
                    calls = map(joblib.delayed(work), points)
                    assert joblib.Parallel()(calls) == want
                print(want[1][0])
        """)
        self.assertEqual(self.python("run.py", "7"), "Point(x=14)\n")

    def test_definitions_under_the_guard_travel_by_value(self) -> None:
        self.program("run.py", """
            rate, model = 1, None
            def early(): return rate, model
            def late(): return "replaced"
            def load(): global model; model = "m"

            if __name__ == "__main__":
                rate = 2
                def late(): return rate, model
                def load_late(): global model; model = "m"

                for first in load, load_late:
                    pool = scagent.Pool(1, first, local=True, import_main=True)
                    with pool: print(pool.apply(late), pool.apply(early))
        """)
        self.assertEqual(self.python("run.py"), "(2, 'm') (1, 'm')\n" * 2)

    def test_all_functions_share_the_objects_of_the_top(self) -> None:
        self.program("run.py", """
            model = []
            def load(): model.append(7)
            def f(): return model, __name__

            if __name__ == "__main__":
                for first in load, lambda: model.append(7):
                    pool = scagent.Pool(1, first, local=True, import_main=True)
                    with pool: print(*pool.apply(f), pool.apply(lambda: model))
                with open(__file__) as f: pass
        """)
        self.assertEqual(self.python("run.py"), "[7] __mp_main__ [7]\n" * 2)

    @needs_mounts
    def test_module_of_a_package_finds_its_data_and_its_log(self) -> None:
        self.write("work/data", "5")
        self.write("work/app/__init__.py", "")
        self.write("work/app/part.py", "TWO = 2")
        self.program("app/run.py", """
            import logging, pathlib
            from . import part
            logging.basicConfig(
                filename="log", filemode="w", level=20, format="%(message)s"
            )
            data = (pathlib.Path(__file__).parents[1] / "data").read_text()

            def work(_):
                logging.info(data * part.TWO)
                return os.getpid()

            if __name__ == "__main__":
                for files in {"inputs": "data"}, {"project": True}:
                    options = {"local": True, "import_main": True, **files}
                    with scagent.Executor(1, **options) as pool:
                        print(len(set(pool.map(work, "ab"))))
        """)
        self.assertEqual(self.python("-m", "app.run"), "1\n1\n")
        self.assertEqual((self.dir / "work/log").read_text(), "55\n" * 4)

    def test_pool_outside_the_guard_is_an_error(self) -> None:
        unguarded = """
            try:
                with scagent.Executor(local=True, import_main=True) as pool:
                    print("started in", __name__)
                    pool.submit(int).result()
            except Exception as error:
                print(__name__, "has", error)
        """
        for rest in "", "    if __name__ == '__main__': pass":
            self.program("run.py", unguarded + rest)

            output = self.python("run.py")
            self.assertRegex(output, "__main__ has .*Start the pool under")
            self.assertNotIn("started in __mp_main__", output)
