"""Workers never differ from the caller without a word."""

import sys
import unittest

from .support import Case


class DifferenceTest(Case):
    def install(self, version: int) -> str:
        site = f"v{version}/site-packages"
        self.write(f"{site}/solver.py", f"def solve(): return {version}")

        info = f"{site}/the_solver-{version}.dist-info"
        self.write(f"{info}/METADATA", f"Name: the-solver\nVersion: {version}")
        self.write(f"{info}/RECORD", "solver.py,,")
        return f"PYTHONPATH={self.dir / site}"

    def test_calls_avoid_a_worker_without_their_package(self) -> None:
        self.agent("bare", "-slots", "4")
        self.agent("full", "-slots", "1", "-task-env", self.install(1))
        output = self.output("""
            sys.path.append(os.path.abspath("v1/site-packages"))
            import solver
            def work(_): return time.sleep(0.02) or solver.solve()
            def other(_): return time.sleep(0.2) or os.getenv("PYTHONPATH")
            def late():
                import absent

            pool = scagent.Executor()
            assert sum(pool.map(work, range(30))) == 30
            while all(pool.map(other, range(4))): pass
            assert pool.submit(late).exception().name == "absent"
        """)
        warning = r"\A.*bare won't get any more calls of work.*\n"
        self.assertRegex(output, warning + r"(scagent: (hint|note): .*\n)*\Z")

    def test_other_version_gets_one_warning(self) -> None:
        self.install(2)
        self.agent("old", "-task-env", self.install(1))
        output = self.output("""
            sys.path.append(os.path.abspath("v2/site-packages"))
            import solver
            pool = scagent.Executor(max_tasks_per_child=1)
            for _ in range(3): pool.submit(solver.solve).result()
        """)
        self.assertEqual(output.count("old has the-solver 1 (you have 2)"), 1)

    def test_unused_python_of_a_setup_is_named(self) -> None:
        output = self.output("""
            for interpreter in None, "env/bin/python":
                pool = scagent.Executor(
                    setup="python3 -m venv --without-pip env",
                    interpreter=interpreter, local=True)
                print(pool.submit(lambda: sys.prefix[-4:] == "/env").result())
        """)
        self.assertRegex(output, "interpreter='env/bin/python'\nFalse\nTrue")

    def test_edit_travels_when_the_caller_has_its_code(self) -> None:
        self.write("model.py", "class Model:\n def score(self): return 1")
        self.check("""
            import model, pathlib
            pool = scagent.Executor(local=True)
            def score():
                time.sleep(0.06)
                return pool.submit(model.Model().score).result()
            print(score())

            source = "class Model:\\n def score(self): return 20"
            pathlib.Path("model.py").write_text(source)
            print(score())

            exec(source)
            model.Model.score.__code__ = Model.score.__code__
            print(score())
        """, "1\n1\n20\n")

    def test_hints_need_not_pickle_or_load(self) -> None:
        self.write("site-packages/frames.py", "class Frame: pass")
        self.check("""
            sys.path.append(os.path.abspath("site-packages"))
            import dataclasses, frames, threading, typing

            @dataclasses.dataclass
            class Row:
                frame: typing.Optional[frames.Frame] = None
            Locked = typing.Annotated[int, threading.Lock()]

            def work(row: Row, a: frames.Frame, b: Locked) -> list[int]:
                hints = work.__annotations__
                return hints["row"] is type(row), hints["return"]
            pool = scagent.Executor(local=True)
            print(*pool.submit(work, Row(), 0, 0).result())
        """, "True list[int]\n")

    @unittest.skipIf(sys.version_info < (3, 14), "hints are not lazy yet")
    def test_lazy_hints_and_aliases_travel(self) -> None:
        self.check("""
            import abc, dataclasses
            type Tree[T] = list[Tree[T]] | T

            @dataclasses.dataclass
            class Box[T: Absent, **P](abc.ABC):
                parent: Box | None = None
                def size(self, tree: Tree[int]) -> Absent: return len(tree)

            pool = scagent.Executor(local=True)
            assert pool.submit(Box().size, [1]).result() == 1
            assert pool.submit(Box, Box()).result() == Box(Box())
        """)
