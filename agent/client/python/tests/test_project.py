"""Executor(project=True)."""

from __future__ import annotations

import sys
import textwrap

import scagent
from scagent._variables import entries_after_arguments

from .support import Case, needs_mounts

PRELUDE = """
from pathlib import Path
os.chdir("p")
sys.path.insert(0, os.getcwd())

def start(workers=1, project=True, **options):
    return scagent.Executor(workers, project=project, local=True, **options)

def read(name):
    return Path(name).read_text()

def write(name, text=""):
    Path(name).write_text(str(text))
"""


class ProjectCase(Case):
    """Scripts run in the directory p."""

    def setUp(self) -> None:
        super().setUp()
        self.write("p/data", "1")

    def output(self, script: str) -> str:
        return super().output(PRELUDE + textwrap.dedent(script))


@needs_mounts
class FilesTest(ProjectCase):
    def test_one_process_sees_each_state_at_the_callers_path(self) -> None:
        self.check("""
            top = Path.cwd()

            def look():
                files = [f for f in sorted(top.rglob("*")) if f.is_file()]
                return [(f, f.read_text()) for f in files]

            steps = [
                "echo 2 >data", "mkdir d; mv data d", "mv d e; echo >d",
                "rm d; mv e d", "ln -s d/data link", "rm -r d link",
            ]
            import logging; logging.disable()

            for options in {}, {"setup": "true"}:
                with start(**options) as pool:
                    pid = pool.submit(os.getpid).result()
                    there = lambda step: pool.submit(os.system, step).result()
                    for run in os.system, there:
                        for step in steps:
                            assert run(step) == 0, step
                            assert pool.submit(look).result() == look(), step
                    assert pool.submit(os.getpid).result() == pid
                write("data")
        """)

    def test_files_that_stay_open_lose_no_write(self) -> None:
        self.check("""
            import logging, mmap

            def begin():
                global rows, cells
                rows = open("rows", "w")
                with open("data", "r+b") as file:
                    cells = mmap.mmap(file.fileno(), 0)

            def add_row(i):
                os.makedirs("logs", exist_ok=True)
                logging.basicConfig(filename="logs/a", format="%(message)s")
                logging.error(i)
                print(i, file=rows, flush=True)

            def add_cell(i):
                cells[i] += 1

            write("data", "000")
            with start(initializer=begin) as pool:
                for call in add_row, add_cell:
                    for i in range(3):
                        pool.submit(call, i).result()

                with open("data", "a"):
                    print(pool.submit(add_cell, 0).exception().reason)
            print(*(read("rows") + read("logs/a")).split(), read("data"))
        """, "conflict\n0 1 2 0 1 2 111\n", losses=1)

    def test_graph_with_a_path_that_stays_here_gets_a_warning(self) -> None:
        self.write("p/raw/a", "")
        output = self.output("""
            import dask
            for path in "./data", "raw/a", "../main.py":
                with start(flags=["-exclude=raw"]) as pool:
                    dask.delayed(len)(path).compute(scheduler=pool.get)
        """)
        warning = ".*uses %s, .*\nscagent: hint: .*\n"
        self.assertRegex(
            output, f"^{warning % 'raw/a'}{warning % '../main.py'}$"
        )

    def test_call_that_raises_changes_nothing(self) -> None:
        output = self.output("""
            with start() as pool:
                assert pool.submit(lambda: write("data") / 0).exception()
                print(read("data"), pool.submit(read, "data").result())
        """)
        self.assertIn("1 1", output.splitlines())
        self.assertIn("""its changes to "data" weren't applied""", output)

    def test_conflict_is_the_exception_of_its_call(self) -> None:
        self.check("""
            def call(i):
                if i in (100, 150):
                    write("data", i)

            with start() as pool:
                pool._dispatcher._has_project = False  # all get one state
                done = []
                try:
                    done.extend(pool.map(call, range(200)))
                except scagent.TaskError as error:
                    # Either of the two calls may arrive first.
                    both = sorted([len(done), int(read("data"))])
                    print(error.reason, *both)
        """, "conflict 100 150\n", losses=1)

    def test_call_sees_the_files_of_the_futures_that_it_takes(self) -> None:
        self.check("""
            def step(value):
                write("data", read("data") + "+")
                return value + bytes(200000)

            with start() as pool:
                future = pool.submit(step, b"")
                for view in pool.options(lazy=True), pool, pool:
                    future = view.submit(step, future)
                last = pool.options(lazy=True).submit(step, future)

            # A value that had stayed on its worker would be gone by now.
            print(len(last.result()), read("data"))
        """, "1000000 1+++++\n")

    def test_modules_lie_at_their_own_places(self) -> None:
        self.write("p/src/spaced/inner.py", "def path(): return __file__")
        self.write("p/src/late.py", "")
        self.write("outer.py", "def text(): return open(__file__).read()")

        self.check("""
            sys.path.append(os.path.abspath("src"))
            import outer, spaced.inner

            with start() as pool:
                for call in spaced.inner.path, outer.text:
                    assert pool.submit(call).result() == call()
                pool.submit(exec, "import late").result()
        """)

    def test_outputs_begin_where_calls_start(self) -> None:
        self.check("""
            os.mkdir("s")
            os.chdir("s")
            with start(project="..") as pool:
                view = pool.options(outputs=["a"])
                view.submit(os.system, "cp ../data a; touch b").result()
                print(os.listdir())
        """, "['a']\n")

    def test_detached_sweep_changes_another_directory(self) -> None:
        self.agent("n1")
        self.check("""
            import logging, shutil; logging.disable()
            os.chdir("/")
            top = Path(__file__).parent / "p"

            with scagent.Executor(project=top, where="true") as pool:
                write(top / "data", 2)
                job = pool.detach(shutil.copy, ["data"], ["a"])
            print(*job.results(), *job.results(), read(top / "a"))
        """, "a a 2\n")

    def test_project_that_has_grown_fails_calls_until_it_shrinks(self) -> None:
        output = self.output("""
            with start(flags=["-project-max=1KiB"]) as pool:
                write("large", "x" * 2000)
                print(pool.submit(int).exception())
                os.remove("large")
                pool.submit(int).result()
        """)
        self.assertIn('upload less, pass flags=["-exclude=/large"]', output)

    def test_calls_avoid_a_worker_that_cannot_show_the_path(self) -> None:
        self.agent("able", "-slots=1")
        self.agent("unable", f"-state-dir={self.dir}/p/work")

        output = self.output("""
            import dask
            node = lambda _: time.sleep(0.01) or os.environ["SCAGENT_NODE"]
            flags = ["-exclude=work"]

            with scagent.Executor(project=True, flags=flags) as pool:
                assert set(pool.map(node, range(10))) == {"able"}

            flags.append("-on=unable")
            with scagent.Executor(project=True, flags=flags) as pool:
                text = dask.delayed(read)
                assert text("data").compute(scheduler=pool.get) == "1"
                try:
                    text(Path.cwd() / "data").compute(scheduler=pool.get)
                except ValueError as error:
                    print(error)
        """)
        self.assertEqual(output.count("use relative paths"), 1, output)
        self.assertRegex(output, "This graph uses the path .*/p/data")

    def test_project_must_be_a_directory(self) -> None:
        with self.assertRaisesRegex(ValueError, "must be a directory"):
            scagent.Executor(project=self.dir / "p/data")


class VariablesTest(ProjectCase):
    def test_those_of_the_script_travel(self) -> None:
        self.agent("n1")
        self.env["OF_SHELL"] = "1"

        output = self.output("""
            names = "A", "B", "CUDA_VISIBLE_DEVICES", "SCAGENT_X"
            os.environ.update(dict.fromkeys(names, "hidden"), **{"a.b": "1"})

            with scagent.Executor(project=True, env={"B": 2}) as pool:
                print(*pool.map(os.getenv, [*names, "OF_SHELL"]))
                os.environ["A"] = "other"
                pool.submit(os.system, "echo is $A; echo $A >&2").result()
        """)
        self.assertEqual(output.count("variables to calls: A\n"), 1)
        self.assertIn("hidden 2 None None 1\n", output)
        self.assertEqual(output.count("other"), 1, output)

    def test_inherited_ones_travel(self) -> None:
        self.agent("n1", "-task-env", "OF_WORKER=theirs")
        names = "IN_MODULE IN_GLOBAL IN_ITEM IN_SHELL OF_WORKER SSH_TTY UNREAD"
        self.env.update(dict.fromkeys(names.split(), "ours"))
        self.write("p/model.py", "import os; MODE = os.getenv('IN_MODULE')")

        output = self.output("""
            import model, subprocess
            from os import environ
            NAME = "IN_GLOBAL"

            class Item:
                def read(self): return os.getenv("IN_ITEM")

            def look(item):
                shell = subprocess.getoutput("echo $IN_SHELL")
                return (
                    model.MODE, environ[NAME], item.read(), shell,
                    os.getenv("OF_WORKER"), os.getenv("SSH_TTY"),
                    environ.get("unread".upper()))

            with scagent.Pool(project=True) as pool:
                print(*pool.map(look, [Item()])[0])
            with scagent.Executor(project=True) as pool:
                print(*pool.submit(look, Item()).result())
            with start() as pool:
                assert pool.submit(look, Item()).result()[0] == "ours"
            with scagent.Executor(project=True) as pool:
                print(*next(pool.detach(look, [Item()]).results()))
        """)
        want = "ours ours ours ours theirs None ours\n"
        self.assertEqual(output.count(want), 3, output)

    def test_inheritance_can_be_switched_off(self) -> None:
        self.agent("n1")
        self.env["OF_SHELL"] = "1"

        output = self.output("""
            os.environ["OF_SCRIPT"] = "1"
            with scagent.Executor(project=True, inherit_env=False) as pool:
                print(*pool.map(os.getenv, ["OF_SHELL", "OF_SCRIPT"]))
        """)
        self.assertIn("None 1\n", output)

    def test_credential_stays_here_and_is_named(self) -> None:
        self.agent("n1")
        self.env.update(API_KEY="sesame", STORE="db://ann:sesame@host/x")
        self.write("p/model.py", "import os; KEY = os.getenv('API_KEY')")

        output = self.output("""
            import model
            def read(): return model.KEY, "sesame" in str(os.environ)

            for env in [], [], ["API_KEY"]:
                with scagent.Executor(1, project=True, env=env) as pool:
                    print(*pool.submit(read).result())
        """)
        self.assertEqual(output.count("None False\n"), 2, output)
        self.assertIn("sesame True\n", output)
        self.assertEqual(output.count("inherit API_KEY, STORE"), 1, output)

    def test_without_a_project_a_named_one_gets_a_warning(self) -> None:
        self.write("p/model.py", "import os; SCALE = os.getenv('SCALE')")
        output = self.output("""
            import model
            with start(project=False, env={"GIVEN": 1}) as pool:
                os.environ.update(SCALE="1", RATE="1", GIVEN="1", OTHER="1")
                pool.submit(int).result()
                pool.submit(lambda: os.getenv("RATE", "GIVEN")).result()
        """)
        self.assertRegex(output, "set SCALE in .*\n.*hint: .*project=True")
        self.assertRegex(output, "set RATE in os.environ")
        self.assertNotRegex(output, "GIVEN|OTHER")

    def test_first_variables_are_found_on_a_mac(self) -> None:
        data = (2).to_bytes(4, sys.byteorder)
        data += b"/bin/python\0\0\0python\0\0A=1\0B=\0\0\0other=1\0"
        self.assertEqual(entries_after_arguments(data), [b"A=1", b"B="])


class WithoutProjectTest(ProjectCase):
    def test_calls_find_no_modules_among_their_inputs(self) -> None:
        self.write("p/tables/a.csv", "")
        self.write("p/tables/b.csv", "")
        self.write("p/tables/load.py", "")
        self.write("p/models/net.py", "")
        self.write("p/helper.py", "")

        self.check("""
            import helper, models.net, tables.load

            def call():
                import helper, models.net, tables.load
                names = sorted(map(str, Path().rglob("*")))
                os.mkdir("models")
                return [name for name in names if "scagent" not in name]

            with start(project=False, inputs=["tables/*.csv:tables"]) as pool:
                print(*pool.submit(call).result())
        """, "tables tables/a.csv tables/b.csv\n")

    def test_module_reads_inputs_and_writes_outputs_nearby(self) -> None:
        self.write("p/sim/const", "7")
        self.write("p/sim/__init__.py", """
            import pathlib
            def run():
                here = pathlib.Path(__file__).parent
                (here / "made").write_text((here / "const").read_text())
        """)

        self.check("""
            import sim
            files = dict(inputs=["sim/const:sim/const"], outputs=["sim/made"])
            with start(project=False, **files) as pool:
                pool.submit(sim.run).result()
            print(read("sim/made"))
        """, "7\n")

    def test_code_names_a_file_beside_the_inputs(self) -> None:
        self.write("p/kernel.py", """
            import inspect, pathlib
            def run():
                file = pathlib.Path(inspect.getfile(run))
                assert "def run" in file.read_text()

                module = inspect.getmodule(inspect.currentframe())
                return module.__name__, file.with_name("data").read_text()
        """)

        self.check("""
            import kernel
            with start(project=False, inputs=["data"]) as pool:
                print(*pool.submit(kernel.run).result())
        """, "kernel 1\n")

    def test_modules_can_be_listed_and_are_no_outputs(self) -> None:
        self.write("p/steps/__init__.py", "")
        self.write("p/steps/add.py", "")

        self.check("""
            import pkgutil, steps

            def call():
                os.mkdir("steps")
                write("steps/made")
                return [m.name for m in pkgutil.iter_modules(steps.__path__)]

            with start(project=False, outputs=["steps/*"]) as pool:
                pool.submit(int).result()
                write("steps/__init__.py", "edited")
                print(pool.submit(call).result(), read("steps/__init__.py"))
                read("steps/made")
        """, "['add'] edited\n")
