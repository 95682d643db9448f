"""Calls see the changes that the script's top level made to modules."""

import textwrap

from .support import needs_mounts
from .test_main import ProgramCase

CONFIG = """
    SCALE = 1
    TABLE = {"a": 1}
    handlers = {}
    known = []

    class Settings:
        depth = 1
        def configure(self, depth): self.depth = depth

    class Plugin:
        by_name = {}
        def __init_subclass__(cls): cls.by_name[cls.__name__] = cls

    settings = Settings()
    def current(): return settings
    def double(x): return 2 * x

    def register(function):
        handlers[function.__name__] = function
        return function

    def load(path):
        global SCALE
        SCALE = int(open(path).read())
"""

# A directory with this name makes its modules count as installed.
LIBRARY = """
    checks = {"old": 0}
    level = 0
    def set_level(n): global level; level = n
    def tune(n): global level; level += n
    def register_check(f): checks[f.__name__] = f; return f
    def set_from(path): set_level(int(open(path).read()))
    def set_limit(n): __import__("sys").setrecursionlimit(n)

    written = []
    def report(path):
        open(path, "a").write("x")
        written.append(path)
"""

POOL = """
if __name__ == "__main__":
    import logging
    logging.disable()
    options = dict(project=True, local=True, env=["PYTHONPATH"]) | OPTIONS
    with scagent.Pool(1, **options) as pool:
        try:
            print(pool.apply(look))
        except RuntimeError as error:
            print(error)
"""

REMEDY = "Pass import_main=True, or make the change in an initializer.\n"


@needs_mounts
class ReplayTest(ProgramCase):
    def setUp(self) -> None:
        super().setUp()
        self.write("work/config.py", CONFIG)
        self.write("work/seven", "7")
        library = self.write("site-packages/library.py", LIBRARY)
        self.env["PYTHONPATH"] = str(library.parent)

    def run_top(self, top: str, options: str = "{}") -> str:
        pool = POOL.replace("OPTIONS", options)
        self.program("run.py", textwrap.dedent(top) + pool)
        return self.python("run.py")

    def test_values_are_sent(self) -> None:
        output = self.run_top("""
            import config, functools
            from config import TABLE, settings
            config.load("seven")
            with open("seven") as file: TABLE["b"] = file.read()
            for name in "xy": config.known.append(name)
            settings.configure(3)
            shared = config.current()
            shared.width = bytes(1 << 20)
            if not config: config.absent = 1
            os.remove("seven")

            original = config.double
            @functools.wraps(original)
            def patched(x): return original(x) + 1
            config.double = patched

            def look():
                own = config.settings
                return (config.SCALE, config.TABLE, config.known, own.depth,
                        len(own.width) >> 20, config.double(1))
        """)
        self.assertEqual(
            output, "(7, {'a': 1, 'b': '7'}, ['x', 'y'], 3, 1, 3)\n"
        )

    def test_registries_are_filled(self) -> None:
        self.write("work/plugin.py", "import config; config.known += ['p']")
        output = self.run_top("""
            import config
            config.known.append("first")
            import plugin

            @config.register
            def triple(x): return x * FACTOR
            class Mine(config.Plugin): size = 5
            FACTOR = 3

            def look():
                mine = config.Plugin.by_name["Mine"]
                return config.handlers["triple"](2), mine.size, config.known
        """)
        self.assertEqual(output, "(6, 5, ['first', 'p'])\n")

    def test_module_that_read_the_old_value_keeps_it(self) -> None:
        self.write("work/early.py", "from config import SCALE")
        self.write("work/late.py", "from config import SCALE")
        output = self.run_top("""
            import config, early
            config.SCALE = 7
            import late
            def look(): return early.SCALE, late.SCALE
        """)
        self.assertEqual(output, "(1, 7)\n")

    def test_only_the_changes_to_a_library_run_again(self) -> None:
        self.write("site-packages/addon.py", "import library; library.tune(1)")
        output = self.run_top("""
            import addon, library
            print("top")
            library.report("log")

            def setup():
                print("setup")
                library.tune(10)
            setup()

            for step in 100, 1000:
                library.report("log")
                library.tune(step)

            @library.register_check
            def new(): return LATE
            del library.checks["old"]
            LATE = "late"

            def look():
                return library.level, [f() for f in library.checks.values()]
        """)
        self.assertEqual(output, "top\nsetup\n(1111, ['late'])\n")
        self.assertEqual((self.dir / "work/log").read_text(), "xxx")

    def test_late_import_does_not_undo_a_later_setting(self) -> None:
        output = self.run_top("""
            import library
            library.set_limit(2000)
            sys.setrecursionlimit(3000)
            def look():
                import library
                return sys.getrecursionlimit()
        """)
        self.assertEqual(output, "3000\n")

    def test_generator_continues_where_the_script_left_it(self) -> None:
        output = self.run_top("""
            import numpy
            numpy.random.seed(1)
            data = numpy.random.rand(3)
            want = numpy.random.RandomState(1).rand(4)[3]
            def look(): return numpy.random.rand() == want
        """)
        self.assertEqual(output, "True\n")

    def test_module_that_calls_do_not_use_is_not_imported(self) -> None:
        output = self.run_top("""
            import config, library
            config.SCALE = 7
            library.set_from("seven")
            def look(): return {"config", "library"} & {*sys.modules}
        """)
        self.assertEqual(output, "set()\n")

    def test_change_that_cannot_be_replayed_is_an_error(self) -> None:
        self.write("work/loader.py", """
            import library
            library.set_level(int(open("seven").read()))
        """)
        for top, cause in {
            "library.set_from('seven')": "line 3 of run.py.*opens a file",
            "n = 7; library.set_level(n); n = 8": "line 3.*has changed n",
            "def f(): library.tune(1); open('log', 'a').write('x')\nf()":
                "line 4.*opens a file",
            "import loader": "the import of loader.*uses files",
        }.items():
            with self.subTest(top):
                look = "def look(): import library; return library.level"
                output = self.run_top(f"\nimport library\n{top}\n{look}")
                self.assertRegex(output, cause)
                self.assertIn(REMEDY, output)

        self.assertEqual((self.dir / "work/log").read_text(), "x")

    def test_inherited_credential_is_sent_only_if_given(self) -> None:
        self.agent("n1")
        self.env.update(API_TOKEN="sesame", DB_PASS="a", PWD=str(self.dir))
        head = "import config\nT = os.environ['API_TOKEN']\n"
        look = "\ndef look(): return config.SCALE"

        for top, env in [
            ("config.SCALE = T", []),
            ("config.SCALE = T", {"API_TOKEN": ""}),
            ("config.SCALE = bytes(1 << 20) + T.encode()", []),
            ("config.SCALE = lambda: T", []),
            ("config.SCALE = os.environ.pop('API_TOKEN')", []),
        ]:
            with self.subTest(top=top, env=env):
                options = f"dict(local=False, env={env})"
                output = self.run_top("\n" + head + top + look, options)
                self.assertIn('pass env=["API_TOKEN"]', output)

        top = "\n" + head + "config.SCALE = T, 'a', os.environ['PWD']" + look
        output = self.run_top(top, "dict(local=False, env=['API_TOKEN'])")
        self.assertIn(str(("sesame", "a", str(self.dir))), output)

    def test_costly_value_matters_only_if_code_may_read_it(self) -> None:
        data = """
            CACHE = {}
            out = None
            def load():
                global out
                out = open("log", "a")
                CACHE["a"] = bytes(2 << 20)
            def square(x): return x * x
        """
        unsent = "data.CACHE is large or can't be pickled"
        for more, result, want in [
            ("", "data.square(3)", "^9$"),
            ("", "getattr(data, 'cache'.upper(), 0)", unsent),
            ("", "len(data.CACHE)", "^1$"),
            ("def size(): return len(CACHE)", "data.size()", "^1$"),
            ("CACHE = ALIAS = {}", "len(data.ALIAS)", "^1$"),
            ("", "data.out is None", "opens a file"),
            ("", "vars(data).get('OUT'.lower())", "opens a file"),
        ]:
            with self.subTest(result):
                self.write("work/data.py", textwrap.dedent(data) + more)
                look = f"def look(): return {result}"
                top = f"\nimport data\ndata.load()\n{look}"
                self.assertRegex(self.run_top(top), want)

    def test_remedies_work(self) -> None:
        top = """
            import library
            library.set_from("seven")
            def setup(): library.set_from("seven")
            def look(): return library.level
        """
        for options in "dict(import_main=True)", "dict(initializer=setup)":
            self.assertEqual(self.run_top(top, options), "7\n")

    def test_script_without_a_guard_is_not_run_again(self) -> None:
        self.program("run.py", """
            import library
            library.tune(1)
            options = dict(project=True, local=True, env=["PYTHONPATH"])
            with scagent.Pool(1, **options) as pool:
                print(pool.apply(lambda: library.level))
        """)
        self.assertEqual(self.python("run.py"), "0\n")
