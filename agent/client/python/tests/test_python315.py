"""Lazy imports, sentinels and frozendict, which Python 3.15 has added."""

import sys
import textwrap
import unittest

from .support import Case

needs_315 = unittest.skipIf(sys.version_info < (3, 15), "needs Python 3.15")

MODES = (
    "",
    "project=True",
    "import_main=True",
    "project=True, import_main=True",
)


class ModesCase(Case):
    def setUp(self) -> None:
        super().setUp()
        del self.env["TMPDIR"]  # the agent's files would be in the project

    def check_modes(self, top: str, body: str) -> None:
        """Runs body under the guard with a pool, once in each mode."""
        for options in MODES:
            guard = f"""
                if __name__ == "__main__":
                    pool = scagent.Executor(1, local=True, {options})
                    def run(*call): return pool.submit(*call).result()
            """
            script = textwrap.dedent(top) + textwrap.dedent(guard)
            script += textwrap.indent(textwrap.dedent(body), "    ")
            with self.subTest(options):
                self.check(script)


@needs_315
class LazyImportTest(ModesCase):
    def setUp(self) -> None:
        super().setUp()
        self.write("app/__init__.py", "")
        for name in "one", "two", "app/a", "app/b", "app/c":
            self.write(f"{name}.py", f"def name(): return {name!r}")

    def test_script_imports_work_before_and_after_resolution(self) -> None:
        self.check_modes("""
            __lazy_modules__ = ["two"]
            import two
            lazy import one, colorsys as colours
            lazy import app.a, app.b
            lazy import app.c as c
            lazy import xml.dom.minidom, xml.sax
            lazy from one import name
            lazy from graphlib import CycleError

            def own():
                return [m.name() for m in (one, two, app.a, app.b, c)], name()

            def libraries():
                modules = (lambda: [xml.dom.minidom, xml.sax, colours])()
                return [m.__name__ for m in modules], CycleError.__name__
        """, """
            got = run(own), run(libraries)
            assert not {"one", "two", "app", "colorsys"} & sys.modules.keys()
            assert got == (own(), libraries()), got
            assert got == (run(own), run(libraries))
        """)

    def test_resolved_package_keeps_its_unresolved_submodules(self) -> None:
        self.check_modes("""
            lazy import app.a, app.b, xml.dom.minidom, xml.sax
            def work(): return app.a.name(), xml.dom.minidom.__name__
        """, """
            app.b, xml.sax
            assert run(work) == ("app/a", "xml.dom.minidom")
        """)

    def test_unresolved_package_keeps_its_imported_submodules(self) -> None:
        self.check_modes("""
            lazy import app.a, app.b
            def work(): return app.a.name()
        """, """
            __import__("app.a")
            assert run(work) == "app/a"
        """)

    def test_own_module_has_lazy_imports(self) -> None:
        self.write("app/main.py", """
            __lazy_modules__ = ["two"]
            import two
            lazy import one
            lazy from . import a
            lazy from .b import name

            def work():
                return one.name(), two.name(), a.name(), name()

            def make(): return lambda: one.name() + name()
        """)
        self.check_modes("""
            from app import main
        """, """
            assert run(main.make)() == "oneapp/b"
            assert run(main.work) == ("one", "two", "app/a", "app/b")
            assert run(main.make()) == "oneapp/b"
        """)

    def test_missing_module_fails_only_the_call_that_uses_it(self) -> None:
        self.check_modes("""
            lazy import absent
            def work(x: absent.Array): return x and absent.f(x)
        """, """
            assert run(work, 0) == 0
            error = pool.submit(work, 1).exception()
            assert isinstance(error, ModuleNotFoundError), error
        """)

    def test_hot_function_gets_the_import_again(self) -> None:
        self.check("""
            lazy import one
            def hot(): return one.name()
            def work(): return [hot() for _ in range(100)][-1]
            with scagent.Executor(1, local=True) as pool:
                assert pool.submit(work).result() == "one"
                lazy import two as one
                assert pool.submit(work).result() == "two"
        """)

    def test_all_imports_may_be_lazy(self) -> None:
        self.env["PYTHON_LAZY_IMPORTS"] = "all"
        self.check_modes("""
            import one
            class Named:
                def __init__(self): self.name = one.name()
        """, """
            assert run(Named).name == "one"
        """)

    def test_setting_on_a_lazy_module_arrives(self) -> None:
        self.write("config.py", "SCALE = 1")
        self.write("model.py", """
            lazy import config
            def f(): return config.SCALE
        """)
        self.check("""
            lazy import config
            lazy from model import f
            config.SCALE = 7
            if __name__ == "__main__":
                with scagent.Executor(local=True, project=True) as pool:
                    assert pool.submit(lambda: f()).result() == 7
        """)


@needs_315
class ValuesTest(ModesCase):
    def test_sentinels_keep_their_identity(self) -> None:
        self.write("helper.py", "ABSENT = sentinel('ABSENT')")
        self.check_modes("""
            import dataclasses, functools, helper
            MISSING = sentinel("MISSING", repr="<missing>")

            @dataclasses.dataclass
            class Row:
                cell: int | MISSING = MISSING
                rest: list = dataclasses.field(default_factory=list)

            def is_missing(x: int | MISSING = MISSING): return x is MISSING
        """, """
            assert run(is_missing) and run(is_missing, MISSING)
            assert run(lambda: MISSING) is MISSING
            assert run(Row).cell is MISSING
            assert run(repr, MISSING) == "<missing>"
            assert run(lambda x: x is helper.ABSENT, helper.ABSENT)

            hints = run(lambda: is_missing.__annotations__)
            assert hints == {"x": int | MISSING}, hints

            # Neither has the name of a global, and they aren't the same.
            values = [sentinel("x"), sentinel("x"), helper.ABSENT, MISSING]
            assert run(list, values) == values
            for current in values:
                assert run(lambda: current) is current

            # A sentinel doesn't hide that the parts of a call share a list.
            has_same = functools.partial(lambda a, b: a is b, values)
            assert all(pool.map(has_same, [values] * 3))
        """)

    def test_another_process_reads_a_sentinel_from_a_job(self) -> None:
        self.agent("hub")
        job = self.output("""
            MISSING = sentinel("MISSING")
            with scagent.Executor() as pool:
                print(pool.detach(lambda x: x, [MISSING]).id)
        """).split()[-1]

        self.check(f"""
            MISSING = sentinel("MISSING")
            assert [*scagent.Job({job!r}).results()] == [MISSING]
        """)

    def test_frozendict_is_sent_again_when_it_changes(self) -> None:
        self.check("""
            def look(): return TABLE["n"], TABLE["f"].__name__
            def shares(table, row): return table["row"] is row

            with scagent.Executor(1, local=True) as pool:
                for n in 1, 2:
                    TABLE = frozendict(n=n, f=look)
                    assert pool.submit(look).result() == (n, "look")

                import functools
                table = frozendict(row=[])
                bound = functools.partial(shares, table)
                assert all(pool.map(bound, [table["row"]] * 3))

                got = pool.submit(lambda x: x, table).result()
                assert type(got) is frozendict and got == table
        """)

    def test_unpicklable_value_in_a_frozendict_is_reported(self) -> None:
        output = self.output("""
            import threading
            with scagent.Executor(local=True) as pool:
                try:
                    pool.submit(len, frozendict(a=threading.Lock())).result()
                except TypeError as error:
                    print(error)
        """)
        self.assertIn("argument 1['a']", output)
