"""The limits of assignments to modules, and of references to libraries."""

import textwrap

from .test_main import ProgramCase

CONFIG = """
    import os
    HOST = "worker" if "SCAGENT_NODE" in os.environ else "caller"
    SCALE = 1
    MODEL = DATA = None
    is_ready = False

    def connect():
        global is_ready
        if not is_ready:
            os.environ["_CONNECTED"] = "yes"
            is_ready = True
        return os.environ.get("_CONNECTED")

    _pid = None
    def pid():
        global _pid
        if _pid is None: _pid = os.getpid()
        return _pid

    has_model = False
    def size():
        global MODEL
        if not has_model: MODEL = bytes(2 << 20)
        return len(MODEL) >> 20

    def run(pool, scale):
        global SCALE
        SCALE = scale
        with pool() as running: return running.apply(scaled)
    def scaled(): return SCALE
"""

LIBRARY = """
    class Registry:
        def __init__(self): self.names = []
        def define(self, name): self.names.append(name)

    import sys
    class Module(type(sys)): pass
    sys.modules[__name__].__class__ = Module

    registry = Registry()
    TABLE = {}
    digits = 15
    def size(): return len(TABLE)
    def set_from(path): global digits; digits = int(open(path).read())
"""

HEAD = """
import argparse, config, threading
def pool(**options):
    options = dict(local=True, env=["PYTHONPATH"]) | options
    return scagent.Pool(1, **options)
def show(function, **options):
    with pool(**options) as running: print(running.apply(function))
"""


class AssignmentsTest(ProgramCase):
    def setUp(self) -> None:
        super().setUp()
        self.write("work/config.py", CONFIG)
        library = self.write("site-packages/library.py", LIBRARY)
        self.env["PYTHONPATH"] = str(library.parent)

    def run_script(self, script: str, *args: str) -> str:
        self.program("run.py", HEAD + textwrap.dedent(script))
        return self.python("run.py", *args)

    def test_computed_value_is_sent_only_if_it_was_assigned(self) -> None:
        script = """
            def unused(): config.HOST = "unused"
            def configure(args):
                if args.force: config.HOST = "caller"
            def main():
                parser = argparse.ArgumentParser()
                parser.add_argument("--force", action="store_true")
                args = parser.parse_args()
                configure(args)
                show(lambda: config.HOST)
                config.HOST = "later"
            main()
        """
        self.assertEqual(self.run_script(script), "worker\n")
        self.assertEqual(self.run_script(script, "--force"), "caller\n")

    def test_assignment_is_found_wherever_it_ran(self) -> None:
        output = self.run_script("""
            for scale in 2, 3:
                show(lambda: config.SCALE)
                config.SCALE = scale

            def callback(): config.MODEL = 4
            for function in [callback]: function()
            show(lambda: config.MODEL)
            print(config.run(pool, 5))
        """)
        self.assertEqual(output.split(), ["1", "2", "4", "5"])

    def test_reading_the_script_runs_no_property(self) -> None:
        output = self.run_script("""
            class Model:
                @property
                def weights(self): print("loaded"); return []
            model = Model()
            def unused(): model.weights.sort()
            show(int)
        """)
        self.assertEqual(output, "0\n")

    def test_import_main_gets_assignments_under_the_guard(self) -> None:
        output = self.run_script("""
            config.SCALE += 1
            if __name__ == "__main__":
                config.MODEL = 3
                show(lambda: (config.SCALE, config.MODEL), import_main=True)
        """)
        self.assertEqual(output, "(2, 3)\n")

    def test_initializer_wins_and_needs_no_warning(self) -> None:
        output = self.run_script("""
            def start(): config.SCALE = config.DATA = 3
            config.SCALE, config.DATA = 2, threading.Lock()
            show(lambda: (config.SCALE, config.DATA), initializer=start)
        """)
        self.assertEqual(output, "(3, 3)\n")

    def test_workers_still_do_what_a_flag_calls_done(self) -> None:
        output = self.run_script("""
            config.connect()
            os.environ.pop("_CONNECTED")
            show(config.connect)
        """)
        self.assertEqual(output, "yes\n")

    def test_lazily_created_value_stays_that_of_the_worker(self) -> None:
        output = self.run_script("""
            config.pid()
            config.MODEL = bytes(2 << 20)
            config.has_model = True
            show(lambda: (config.pid() == os.getpid(), config.size()))
        """)
        self.assertRegex(output, r"(?s)config.has_model.*\(True, 2\)")

    def test_profiler_changes_nothing(self) -> None:
        self.run_script("config.SCALE = 7; show(config.scaled)")
        output = self.python("-m", "cProfile", "-o", "profile", "run.py")
        self.assertEqual(output, "7\n")

    def test_credential_is_found_by_name_or_in_a_url(self) -> None:
        self.agent("n1")
        self.env["DATABASE_URL"] = "db://ann:hunter-2@db"
        output = self.run_script("""
            config.SCALE = os.environ["DATABASE_URL"][9:17]
            config.API_KEY = "from-a-file"
            look = lambda: (config.SCALE, hasattr(config, "API_KEY"))
            show(look, local=False, env=[])
        """)
        self.assertRegex(output, "(?s)DATABASE_URL.*config.API_KEY.*1, False")

    def test_value_that_cannot_be_sent_is_left_out(self) -> None:
        self.agent("n1")
        self.env["API_TOKEN"] = "sesame-42"
        for value, cause in {
            "bytes(2 << 20)": "exceeds 1 MiB",
            "threading.Lock()": "cannot pickle",
            "os.environ['API_TOKEN']": 'pass env=["API_TOKEN"]',
            "os.environ.setdefault('DB_PASS', 'hunter-2')": "DB_PASS",
        }.items():
            with self.subTest(value):
                output = self.run_script(f"""
                    config.SCALE, config.DATA = 2, {value}
                    look = lambda: (config.SCALE, config.DATA)
                    show(look, local=False, env=[])
                """)
                self.assertRegex(output, "warning: .*line 9.*config.DATA")
                self.assertIn(cause, output)
                self.assertIn("(2, None)\n", output)

    def test_call_that_cannot_be_repeated_is_a_warning(self) -> None:
        self.write("work/seven", "7")
        output = self.run_script("""
            import library
            library.set_from("seven")
            if __name__ == "__main__": show(lambda: library.digits)
        """)
        self.assertRegex(output, "(?s)warning: .*opens a file.*\n15\n$")

    def test_each_process_draws_its_own_numbers(self) -> None:
        script = """
            from random import gauss, random
            from numpy.random import rand
            DRAWS = [random]
            def draw(normal=gauss): return normal(0, 1), rand(), DRAWS[0]()
            with pool(maxtasksperchild=1) as running:
                rows = running.starmap(draw, [()] * 2, 1)

            print("distinct", len({*rows[0], *rows[1]}))
        """
        self.assertEqual(self.run_script(script), "distinct 6\n")

        typed = (self.dir / "work/run.py").read_text() + "\n"
        typed = typed.replace("\ndef ", "\n\ndef ")
        typed = typed.replace("\nfrom ", "\n\nfrom ")
        typed = typed.replace("\nwith ", "\n\nwith ")
        self.assertIn("distinct 6", self.python("-i", "-", typed=typed))

    def test_seed_of_the_module_random_is_dropped_aloud(self) -> None:
        output = self.run_script("""
            import random
            random.seed(1)
            def draw(): return random.random() == FIRST
            FIRST = __import__("random").Random(1).random()
            if __name__ == "__main__": show(draw)
        """)
        self.assertRegex(output, "(?s)warning: .*the seed.*\nFalse\n$")

    def test_call_changes_the_object_of_the_library(self) -> None:
        output = self.run_script("""
            from library import TABLE, size
            def add(): TABLE["a"] = 1; return size()
            show(add)
        """)
        self.assertEqual(output, "1\n")

    def test_object_is_copied_if_its_change_is_not_repeated(self) -> None:
        output = self.run_script("""
            from library import registry
            def look(): return registry.names
            with pool() as running:
                print(running.apply(look))
                registry.define("a")
                print(running.apply(look))
            show(look)
        """)
        self.assertEqual(output, "[]\n['a']\n['a']\n")

    def test_later_setting_reaches_the_object_of_the_library(self) -> None:
        output = self.run_script("""
            import library
            from library import registry
            def look(): return registry is library.registry and registry.size
            registry.size = 1
            with pool() as running:
                for registry.size in 1, 2, 1, 2: print(running.apply(look))
        """)
        self.assertEqual(output.split(), ["1", "2", "1", "2"])

    def test_table_of_a_library_that_workers_lack_is_copied(self) -> None:
        output = self.run_script("""
            from library import TABLE
            show(lambda: TABLE, env={"PYTHONPATH": ""})
        """)
        self.assertEqual(output, "{}\n")
