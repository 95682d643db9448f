"""Graphs of Dask that depend on the caller's process or disk."""

from __future__ import annotations

import textwrap

from .support import Case, needs_mounts

PRELUDE = """
import collections, dask, dask.array, dask.bag, numpy
pool = scagent.Executor(2, local=True)
dask.config.set(scheduler=pool.get)
"""


class DaskTest(Case):
    def output(self, script: str) -> str:
        return super().output(PRELUDE + textwrap.dedent(script))

    def test_groupby_has_all_groups_once(self) -> None:
        output = self.output("""
            words = dask.bag.from_sequence("abcdefg" * 20, npartitions=4)
            for shuffle in "tasks", "disk":
                groups = words.groupby(str, shuffle=shuffle)
                sizes = groups.map(lambda group: len(group[1]))
                assert sizes.compute() == [20] * 7, shuffle

            try:
                sizes.compute(scheduler=pool)
            except ValueError as error:
                print(error)
        """)
        self.assertIn("Pass scheduler=pool.get", output)

    def test_store_fills_a_target_in_memory(self) -> None:
        self.output("""
            class Cells(collections.UserList):
                def __setitem__(self, index, chunk):
                    self.extend(chunk)

            cases = (numpy.zeros(4), 4), (numpy.zeros(300000), 300000)
            for target, size in *cases, (Cells(), 4):
                ones = dask.array.ones(size, chunks=size // 2)
                ones.store(target, lock=False)
                assert sum(target) == size, type(target)

            dask.array.ones(4, chunks=2).store(locked := numpy.zeros(4))
            assert sum(locked) == 4
        """)

    def test_store_into_files_runs_on_workers(self) -> None:
        self.check("""
            class Printer:
                def __setitem__(self, index, chunk):
                    print("SCAGENT_NODE" in os.environ)

            dask.array.ones(2, chunks=1).store(Printer(), lock=False)
        """, "True\nTrue\n")

    def test_callbacks_see_what_they_see_here(self) -> None:
        output = self.output("""
            from dask.diagnostics import Callback, ProgressBar

            def events(graph, **options):
                seen = []
                with Callback(
                    pretask=lambda key, *_: seen.append(key),
                    posttask=lambda key, value, *_: seen.append(value),
                    finish=lambda graph, state, failed: seen.append(failed),
                ):
                    try:
                        graph.compute(**options)
                    except TypeError:
                        pass
                return seen

            chain = dask.delayed(str)(dask.delayed(abs)(-1))
            for graph in chain, -chain:
                assert events(graph) == events(graph, scheduler="sync")

            with ProgressBar():
                dask.array.ones(8, chunks=2).sum().compute()
        """)
        self.assertIn("100% Completed", output)

    def test_local_path_gets_one_warning(self) -> None:
        output = self.output("""
            dask.delayed(lambda x: x)(os.getcwd() + "2").compute()
            print("quiet", flush=True)

            path = os.path.abspath("a.zarr")
            for _ in range(2):
                dask.delayed(lambda: path)().compute()
        """)
        self.assertRegex(output, "^quiet\n.*a.zarr.*\n.*project=True\n$")

    def test_linear_chain_is_one_call(self) -> None:
        self.output("""
            @dask.delayed
            def step(*earlier):
                return set().union(*earlier, [os.environ["SCAGENT_TASK_ID"]])

            def chain(value):
                for _ in range(10): value = step(value)
                return value

            assert len(chain(step()).compute()) == 1

            root = step()
            assert len(chain(step(chain(root), chain(root))).compute()) == 4

            middle = chain(step())
            first, both = dask.compute(middle, chain(middle))
            assert (len(first), len(both)) == (1, 2)
        """)

    @needs_mounts
    def test_failing_step_leaves_the_files_of_earlier_ones(self) -> None:
        self.check("""
            os.mkdir("project")
            os.chdir("project")
            def save(): open("saved", "w").close()

            with scagent.Executor(local=True, project=True) as pool:
                try: pool.get({"a": (save,), "b": (abs, "a")}, "b")
                except TypeError: print(os.path.exists("saved"))
        """, "True\n")

    def test_stop_iteration_of_a_task_is_raised(self) -> None:
        self.check("""
            def stop(): raise StopIteration

            try: print(pool.get({"a": (abs, 1), "b": (stop,)}, ["a", "b"]))
            except StopIteration: print("raised")
        """, "raised\n")
