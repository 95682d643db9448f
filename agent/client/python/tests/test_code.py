"""Functions, classes and modules of the caller, and their state."""

from .support import Case


class CodeTest(Case):
    def test_initializer_and_caches_of_main_persist(self) -> None:
        self.check("""
            import functools
            model = None
            seen = []

            def load(value):
                global model
                model = value

            def note(x):
                seen.append(x)
                return len(model), len(seen)

            @functools.cache
            def noise(depth):
                return noise(depth - 1) if depth else os.urandom(8)

            big = bytes(100_000)
            pool = scagent.Executor(
                local=True, max_workers=1, initializer=load, initargs=[big])
            assert pool.submit(note, big).result() == (100_000, 1)
            model = "of the caller"
            assert pool.submit(lambda: note(0)).result() == (100_000, 2)

            first = pool.submit(noise, 2).result()
            assert pool.submit(lambda: noise(2)).result() == first
        """)

    def test_changed_globals_and_closures_are_never_stale(self) -> None:
        self.check("""
            def inner(): return settings["x"]
            def outer(): return inner()
            def constant(x): return lambda: x

            pool = scagent.Executor(local=True, max_workers=1)
            settings = {}
            for x in (1, 2, 1):
                settings["x"] = x
                assert pool.submit(outer).result() == x
                assert pool.submit(constant(x)).result() == x

            def inner(): return "redefined"
            assert pool.submit(outer).result() == "redefined"
        """)

    def test_classes_and_sentinels_keep_identity_and_state(self) -> None:
        self.check("""
            import dataclasses, enum, functools, typing
            Color = enum.Enum("Color", "RED")
            Pair = typing.NamedTuple("Pair", [("a", int)])
            MISSING = object()

            @dataclasses.dataclass
            class Point:
                x: int
                calls = 0

                @functools.cached_property
                def double(self): return 2 * self.x

                def count(self):
                    Point.calls += 1
                    return Point(Point.calls + self.double)

            method = Point.count
            pool = scagent.Executor(local=True, max_workers=1)
            assert pool.submit(lambda: Point(0).count()).result() == Point(1)
            assert pool.submit(Point(5).count).result() == Point(12)
            assert Point.count is method and Point.calls == 0

            values = [Color.RED, Pair(1), MISSING]
            assert pool.submit(list, values).result() == values
            assert pool.submit(lambda x: x is MISSING, MISSING).result()
        """)

    def test_project_modules_travel_and_follow_reloads(self) -> None:
        self.write("app/__init__.py", "")
        self.write("app/a.py", "def f():\n from . import b\n return b.X")
        self.write("app/b.py", "from space.deep import X")
        self.write("space/deep.py", "X = 1")
        self.write("lazy.py", "import scagent\nX = 3")
        self.check("""
            import importlib, pathlib
            pool = scagent.Executor(local=True)
            pool.submit(int).result()

            from app import a
            assert pool.submit(a.f).result() == 1

            pathlib.Path(a.__file__).write_text("def f(): return 2")
            importlib.reload(a)
            assert pool.submit(a.f).result() == 2

            def late():
                import lazy
                return lazy.X
            assert pool.submit(late).result() == 3
        """)

    def test_spawned_child_of_a_call_imports_project_modules(self) -> None:
        self.write("space/deep.py", "def f(): return 7")
        self.check("""
            import concurrent.futures as futures, multiprocessing
            from space.deep import f

            def nested():
                spawn = multiprocessing.get_context("spawn")
                with futures.ProcessPoolExecutor(1, spawn) as children:
                    return children.submit(f).result()
            assert scagent.Executor(local=True).submit(nested).result() == 7
        """)

    def test_installed_packages_do_not_travel(self) -> None:
        self.write("site-packages/one.py", "def f(): pass")
        self.write("target/two.py", "def f(): pass")
        self.write("target/two-1.dist-info/RECORD", "two.py,,")
        self.check("""
            sys.path += map(os.path.abspath, ["site-packages", "target"])
            import one, two
            pool = scagent.Executor(local=True)
            for module in (one, two):
                error = pool.submit(module.f).exception()
                assert isinstance(error, ModuleNotFoundError), error
                assert error.name == module.__name__
        """)

    def test_module_reaches_inputs_through_its_parent(self) -> None:
        self.write("data/rate", "7")
        self.write("plain/__init__.py", "")
        self.write("sim/rates.py", """
            import os
            def read(_):
                path = os.path.dirname(__file__) + "/../data/rate"
                return open(path).read(), os.path.exists("plain")
        """)
        self.check("""
            import plain, sim.rates
            with scagent.Executor(1, local=True, inputs=["data"]) as pool:
                assert set(pool.map(sim.rates.read, "ab")) == {("7", False)}
        """)
