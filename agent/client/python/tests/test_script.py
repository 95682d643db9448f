"""Calls get the settings of the script, and its log gets their records."""

import importlib.util
import unittest

from .support import Case, needs_mounts

LIBRARIES = "matplotlib", "pandas", "sklearn"
HAS_LIBRARIES = all(map(importlib.util.find_spec, LIBRARIES))


class Settings(Case):
    def test_calls_get_the_settings_of_python(self) -> None:
        self.check("""
            import decimal, logging, warnings
            class Doubt(UserWarning): pass
            decimal.getcontext().prec = 50
            warnings.simplefilter("error", Doubt)
            sys.setrecursionlimit(5000)
            logging.getLogger("mine").setLevel(logging.DEBUG)

            def look(_):
                try: warnings.warn("x", Doubt)
                except Doubt: return (
                    decimal.getcontext().prec,
                    sys.getrecursionlimit(),
                    logging.getLogger("mine.part").getEffectiveLevel(),
                )

            want = 50, 5000, logging.DEBUG
            for use in (
                lambda pool: [pool.submit(look, 0).result()],
                lambda pool: list(pool.map(look, range(50))),
                lambda pool: list(pool.map(look, range(4), chunksize=2)),
            ):
                with scagent.Executor(local=True) as pool:
                    assert set(use(pool)) == {want}

            with scagent.Pool(local=True) as pool:
                sys.setrecursionlimit(6000)
                assert pool.map(look, [0]) == [(50, 6000, logging.DEBUG)]
        """)

    def test_later_change_arrives_and_ends(self) -> None:
        self.check("""
            import decimal
            def look(): return decimal.getcontext().prec

            with scagent.Executor(1, local=True) as pool:
                print(pool.submit(look).result())
                with decimal.localcontext(decimal.Context(prec=5)):
                    print(pool.submit(look).result())
                print(pool.submit(look).result())
        """, "28\n5\n28\n")

    def test_initializer_wins_and_other_threads_change_nothing(self) -> None:
        self.check("""
            import decimal, threading
            decimal.getcontext().prec = 50
            decimal.getcontext().Emax = 99
            def prepare(): decimal.getcontext().prec += 1
            def look():
                return decimal.getcontext().prec, decimal.getcontext().Emax
            def show(): print(pool.submit(look).result())

            with scagent.Executor(local=True, initializer=prepare) as pool:
                thread = threading.Thread(target=show)
                thread.start()
                thread.join()
        """, "(51, 99)\n")

    def test_settings_stay_out_of_another_executor(self) -> None:
        self.agent("n1", "-slots", "1")
        self.check("""
            first = scagent.Executor()
            sys.setrecursionlimit(5000)
            print(first.submit(sys.getrecursionlimit).result())

            sys.setrecursionlimit(1000)
            print(scagent.Executor().submit(sys.getrecursionlimit).result())
        """, "5000\n1000\n")

    def test_library_is_set_up_only_when_a_call_imports_it(self) -> None:
        self.check("""
            import decimal
            decimal.getcontext().prec = 50
            def has_it(): return "decimal" in sys.modules
            def look():
                import decimal
                return decimal.getcontext().prec

            with scagent.Executor(1, local=True) as pool:
                print(pool.submit(has_it).result(), pool.submit(look).result())
        """, "False 50\n")


@unittest.skipUnless(HAS_LIBRARIES, "a library is not installed")
class Libraries(Case):
    def test_calls_get_the_settings_of_libraries(self) -> None:
        self.check("""
            import matplotlib.style, numpy, pandas, sklearn
            matplotlib.style.use("ggplot")
            matplotlib.rcParams["savefig.dpi"] = 300
            numpy.seterr(divide="raise")
            numpy.set_printoptions(precision=2)
            pandas.set_option("display.max_rows", 7)
            sklearn.set_config(assume_finite=True)

            def look():
                import matplotlib, numpy, pandas, sklearn
                return (
                    matplotlib.rcParams["savefig.dpi"],
                    matplotlib.rcParams["axes.prop_cycle"],
                    numpy.geterr(),
                    str(numpy.array([1 / 3])),
                    pandas.get_option("display.max_rows"),
                    sklearn.get_config(),
                )

            with scagent.Executor(local=True) as pool:
                assert pool.submit(look).result() == look()
        """)

    def test_colour_map_travels_with_its_name(self) -> None:
        self.write("theme.py", """
            from matplotlib import colormaps, colors
            blend = colors.LinearSegmentedColormap.from_list
            house = blend("house", ["navy", "gold"]).with_extremes(over="red")
            colormaps.register(house)
        """)
        output = self.output("""
            import theme, matplotlib.pyplot as plt
            plt.rcParams["image.cmap"] = "house"

            def draw(imports):
                if imports: import theme
                colours = plt.imshow([[1]]).cmap
                return colours.name, colours([-1, 0.3, 2]).tolist()

            with scagent.Executor(1, local=True) as pool:
                for imports in False, True:
                    assert pool.submit(draw, imports).result() == draw(False)
        """)

        # Matplotlib logs this if its first import takes more than 5 seconds.
        slow = "Matplotlib is building the font cache; this may take a moment."
        self.assertLessEqual(set(output.splitlines()), {slow})

    def test_setting_stays_if_a_worker_lacks_what_it_names(self) -> None:
        self.write("site-packages/engine.py", "")
        output = self.output("""
            import matplotlib, sklearn
            sys.path.append("site-packages")
            matplotlib.rcParams["text.usetex"] = True
            sklearn.set_config(transform_output="engine")

            def look(_):
                os.environ["PATH"] = ""
                import matplotlib, sklearn
                output = sklearn.get_config()["transform_output"]
                return matplotlib.rcParams["text.usetex"], output

            with scagent.Executor(local=True, max_tasks_per_child=1) as pool:
                assert set(pool.map(look, "ab")) == {(False, "default")}
        """)
        self.assertEqual(output.count("latex isn't in PATH"), 1, output)
        self.assertEqual(output.count("engine isn't installed"), 1, output)


class Filters(Case):
    def test_those_of_the_initializer_outlast_other_changes(self) -> None:
        self.check("""
            import warnings
            def prepare(): warnings.simplefilter("error", UserWarning)
            def show(): print(pool.submit(warnings.warn, "x").exception())

            with scagent.Executor(1, None, prepare, local=True) as pool:
                show()
                warnings.filterwarnings("ignore", "as an import does")
                warnings.simplefilter("ignore", append=True)
                show()

                with warnings.catch_warnings():
                    warnings.simplefilter("ignore")
                    show()
                show()
        """, "x\nx\nNone\nx\n")

    def test_call_can_pickle_them(self) -> None:
        self.check("""
            import pickle, warnings
            warnings.simplefilter("error", UserWarning)
            def work():
                warnings.filters = pickle.loads(pickle.dumps(warnings.filters))
                warnings.warn("x")

            print(scagent.Executor(local=True).submit(work).exception())
        """, "x\n")

    def test_they_fail_no_import_that_the_script_has_made(self) -> None:
        self.write("old.py", """
            import warnings
            warnings.warn("of the import", DeprecationWarning)
            def work(): warnings.warn("of the call")
        """)
        self.check("""
            import old, warnings
            warnings.simplefilter("error")
            with scagent.Executor(initializer=int, local=True) as pool:
                print(pool.submit(old.work).exception())
        """, "of the call\n")


WORK = """
            def work(i):
                log.info("item %d", i, extra={"user": "ann"})
                return i
"""


class Log(Case):
    def lines(self, name: str) -> list[str]:
        return sorted((self.dir / name).read_text().splitlines())

    def test_records_reach_the_file_of_the_script(self) -> None:
        self.check(WORK + """
            import logging
            logging.basicConfig(
                filename="run.log", level="INFO", format="%(user)s %(message)s"
            )
            log = logging.getLogger("mine")

            def doubt(): logging.warning("doubt", extra={"user": "bob"})
            with scagent.Executor(1, local=True) as pool:
                list(pool.map(work, range(2)))
                pool.submit(doubt).result()
                pool.submit(work, 2).result()
        """, "WARNING:root:doubt\n")

        want = ["ann item 0", "ann item 1", "ann item 2", "bob doubt"]
        self.assertEqual(self.lines("run.log"), want)

    def test_terminal_shows_each_record_once(self) -> None:
        self.write("loud.py", """
            import logging
            log = logging.getLogger("loud")
            log.addHandler(logging.StreamHandler())
            log.propagate = False
        """)
        self.check("""
            import logging, loud
            logging.basicConfig(level="INFO", format="script: %(message)s")
            def work():
                loud.log.warning("own handler")
                logging.info("root")
                logging.debug("too fine")

            scagent.Executor(local=True).submit(work).result()
        """, "own handler\nscript: root\n")

    def test_record_survives_a_crash(self) -> None:
        self.output("""
            import logging
            logging.basicConfig(filename="run.log", format="%(message)s")
            def work():
                try: 1 / 0
                except Exception: logging.getLogger().exception("last words")
                os._exit(3)

            scagent.Executor(local=True).submit(work).exception()
        """)
        lines = self.lines("run.log")
        self.assertIn("last words", lines)
        self.assertIn("ZeroDivisionError: division by zero", lines)

    @needs_mounts
    def test_processes_share_the_files_that_imports_open(self) -> None:
        for name, mode in ("diary", "w"), ("late", "a"):
            self.write(f"project/{name}.py", f"""
                import logging
                log = logging.getLogger("{name}")
                log.setLevel("INFO")
                log.addHandler(logging.FileHandler("{name}.log", "{mode}"))
            """)

        self.check("""
            os.chdir("project")
            sys.path.insert(0, os.getcwd())
            import diary
            def work(i):
                import late
                diary.log.info("item %d", i)
                late.log.info("late %d", i)
                time.sleep(0.1)

            diary.log.info("begin")
            with scagent.Executor(local=True, project=True) as pool:
                for future in [pool.submit(work, i) for i in range(3)]:
                    future.result()
            diary.log.info("end")
        """)

        items = ["begin", "end", "item 0", "item 1", "item 2"]
        self.assertEqual(self.lines("project/diary.log"), items)
        late = ["late 0", "late 1", "late 2"]
        self.assertEqual(self.lines("project/late.log"), late)


class Messages(Case):
    def test_only_a_loss_is_logged(self) -> None:
        output = self.output("""
            pool = scagent.Executor(local=True)
            lost = pool.submit(os._exit, 3)
            pool.submit(lambda: 1 / 0)
            pool.options(timeout=0.1).submit(time.sleep, 60)
            pool.shutdown()
            lost.exception()
        """)
        self.assertEqual(output.count("warning: a call failed"), 1, output)

    def test_object_that_cannot_be_pickled_is_named(self) -> None:
        output = self.output("""
            import threading, types
            store = types.SimpleNamespace(locks={"a": threading.Lock()})
            def helper(): return store
            def work(x): return helper()

            with scagent.Executor(local=True) as pool:
                print(repr(pool.submit(work, 1).exception()))
                print(pool.submit(print, 1, [store]).exception())
                try: list(pool.map(work, [1]))
                except TypeError as error: print(error)
        """)
        self.assertEqual(output.count("global store.locks['a']"), 2, output)
        self.assertIn("The object is argument 2[0].locks['a']", output)

    @needs_mounts
    def test_path_outside_the_project_gets_one_warning(self) -> None:
        secret = str(self.dir / "secret")
        self.scagent("secret", "new", "-secret-file", secret)
        self.agent("n1", "-secret-file", secret)
        self.write("project/data", "")

        output = self.output("""
            import tempfile
            os.chdir("project")
            with scagent.Executor(project=True) as pool:
                harmless = [os.path.abspath("data"), "/index.html", "/usr/bin"]
                list(pool.map(len, harmless))
                print("so far")
                sys.stdout.flush()

                with tempfile.TemporaryDirectory() as scratch:
                    list(pool.map(len, [f"{scratch}/a", f"{scratch}/b"]))
        """)
        self.assertTrue(output.startswith("so far\n"), output)
        self.assertEqual(output.count("is outside the project"), 1, output)

        output = self.output("""
            import functools
            OUT = os.path.abspath("plots")
            os.chdir("project")

            def save(): return OUT
            for draw in (
                lambda x: save(),
                lambda x, into=OUT: into,
                functools.partial(max, OUT),
            ):
                with scagent.Pool(project=True) as pool:
                    pool.map(draw, "ab")
        """)
        self.assertEqual(output.count("plots is outside"), 3, output)

    def test_lock_of_multiprocessing_is_explained(self) -> None:
        output = self.output("""
            import multiprocessing
            try: scagent.Pool(1, id, [multiprocessing.Lock()], local=True)
            except RuntimeError as error: print(error)
        """)
        self.assertIn(
            "argument 1. Hosts can't share a multiprocessing Lock", output
        )

    def test_lock_of_tqdm_stays_here(self) -> None:
        self.write("tqdm/__init__.py", "from .std import tqdm")
        self.write("tqdm/std.py", """
            class tqdm:
                @classmethod
                def set_lock(cls, lock): pass
        """)
        self.check("""
            from multiprocessing import RLock
            from tqdm import tqdm
            with scagent.Pool(1, tqdm.set_lock, [RLock()], local=True) as pool:
                print(pool.map(abs, [-1]))
        """, "[1]\n")

    def test_slow_reading_of_an_image_is_shown(self) -> None:
        program = self.write("slow", """\
            #!/bin/sh
            until [ -s log ]; do sleep 0.1; done
        """)
        program.chmod(0o755)
        self.env["SCAGENT_PROGRAM"] = str(program)

        output = self.output("""
            import logging
            logging.basicConfig(filename="log")
            try: scagent.Executor(image="mine")
            except scagent.BrokenPool: print(open("log").read())
        """)
        self.assertIn("image mine: reading it on this host", output)


class Maps(Case):
    def test_interrupt_stops_all_calls_with_large_arguments(self) -> None:
        self.agent("n1", "-slots", "2")
        self.check("""
            import signal, threading
            sys.ps1 = ">>> "
            signal.signal(signal.SIGINT, signal.default_int_handler)
            def work(row, mark):
                os.mkdir(mark)
                time.sleep(3600)

            def interrupt():
                while not all(map(os.path.exists, marks[:2])): time.sleep(0.01)
                os.kill(os.getpid(), signal.SIGINT)

            pool = scagent.Executor()
            marks = [os.path.abspath(f"mark{i}") for i in range(6)]
            rows = [os.urandom(100_000) for _ in marks]
            threading.Thread(target=interrupt).start()

            try: list(pool.map(work, rows, marks))
            except KeyboardInterrupt: print(pool.submit(abs, -1).result())
        """, "1\n")

    def test_repeated_object_is_pickled_a_fixed_number_of_times(self) -> None:
        self.agent("n1")
        self.check("""
            import itertools
            data = os.urandom(200_000)
            pickles = 0
            class Large:
                def __reduce__(self):
                    global pickles
                    pickles += 1
                    return bytearray, (data,)

            def change(i, own):
                own.append(0)
                return len(own)

            def count(pool, calls, repeated):
                before = pickles
                sizes = set(pool.map(change, range(calls), repeated(calls)))
                assert sizes == {200_001}
                return pickles - before

            for options in {}, {"retry": 1}:
                with scagent.Executor(local=True, **options) as pool:
                    for repeated in (
                        lambda n: itertools.repeat(Large()),
                        lambda n: [Large()] * n,
                    ):
                        few = count(pool, 3, repeated)
                        assert count(pool, 20, repeated) == few

            import logging; logging.disable()  # detach has a notice
            def count_of(send, calls):
                before = pickles
                send(range(calls), [Large()] * calls)
                return pickles - before

            with scagent.Pool() as pool, scagent.Executor() as executor:
                for send in (
                    lambda *columns: pool.starmap(change, zip(*columns)),
                    lambda *columns: executor.detach(change, *columns),
                ):
                    assert count_of(send, 20) == count_of(send, 3)
        """)
