"""Where the calls of a graph run, and where their values stay."""

from __future__ import annotations

import textwrap
import unittest

from scagent._dask_plan import Plan

from .support import Case, needs_mounts

PRELUDE = """
import numpy
from dask import delayed

MARKS = os.getcwd()[1:]  # an absolute path would get a warning

def count_run(name):
    with open(f"/{MARKS}/{name}.runs", "a") as file:
        file.write("x")
    return runs(name)

def runs(name):
    path = f"/{MARKS}/{name}.runs"
    return os.path.getsize(path) if os.path.exists(path) else 0

@delayed
def block(value):
    count_run(value)
    return numpy.full(300_000, value)

@delayed
def add(*blocks):
    return sum(blocks)

def total(graph, pool):
    return set(graph.compute(scheduler=pool.get).tolist())
"""

# One worker waits, until the process of the other has a value and crashes.
CRASH = """
import threading
pool = scagent.Executor()

@delayed
def wait_for_crash():
    while not runs("crash"): time.sleep(0.01)
    return 0

@delayed
def middle(a, b):
    count_run("middle")
    return a + b

def crash():
    while not runs("middle"): time.sleep(0.01)
    %s.submit(os._exit, 1).exception()
    count_run("crash")

threading.Thread(target=crash).start()
graph = add(middle(block(1), block(2)), wait_for_crash())
print(total(graph, pool), runs("middle"))
"""


class GraphValuesTest(Case):
    def output(self, script: str) -> str:
        return super().output(PRELUDE + textwrap.dedent(script))

    def test_value_stays_in_its_process_without_a_copy(self) -> None:
        self.check("""
            @delayed
            def make():
                array = numpy.ones(300_000)
                return array, array.ctypes.data

            @delayed
            def have_stayed(*pairs):
                return [array.ctypes.data == at for array, at in pairs]

            with scagent.Executor(1, local=True) as pool:
                graph = have_stayed(make(), make())
                graph.compute(scheduler=pool.get)  # imports leave references
                print(graph.compute(scheduler=pool.get))
        """, "[True, True]\n")

    def test_later_call_does_not_change_a_kept_value(self) -> None:
        self.check("""
            import functools

            @functools.cache
            def scratch(): return numpy.zeros(300_000, int)

            @delayed
            def fill(value, view):
                scratch()[:] = value
                return view(scratch())

            with scagent.Executor(1, local=True) as pool:
                for view in numpy.asarray, lambda array: array[:]:
                    print(total(add(fill(1, view), fill(2, view)), pool))
        """, "{3}\n{3}\n")

    def test_users_of_a_shared_value_get_their_own_copies(self) -> None:
        self.check("""
            @delayed
            def increase(array):
                array += 1
                return array

            shared = block(1)
            with scagent.Executor(1, local=True) as pool:
                print(total(add(increase(shared), increase(shared)), pool))
        """, "{4}\n")

    def test_other_processes_and_hosts_get_a_kept_value(self) -> None:
        self.agent("n1", "-slots", "2")
        self.agent("n2", "-slots", "2")
        self.check("""
            @delayed
            def meet(value):
                count_run("meet")
                while runs("meet") < 4: time.sleep(0.01)
                return numpy.full(300_000, value)

            with scagent.Executor() as pool:
                print(total(add(*map(meet, [1, 2, 4, 8])), pool), runs("meet"))
        """, "{15} 4\n")

    def test_value_outlasts_the_graceful_end_of_its_process(self) -> None:
        self.check("""
            with scagent.Executor(local=True, max_tasks_per_child=1) as pool:
                print(total(add(block(1), block(2)), pool), runs(1), runs(2))
        """, "{3} 1 1\n")

    def test_values_of_a_crashed_process_are_made_again(self) -> None:
        self.agent("n1", "-slots", "1")
        self.agent("n2", "-slots", "1")

        notice = r"warning: rerunning calls whose results were lost on n\d"
        output = self.output(CRASH % "pool.options(lazy=True)")
        self.assertRegex(output, notice + r"\n\{3} 2\n$")

        # Another worker would lack the value too, and might hide that cause.
        tasks = self.scagent("status", "-json", "last")
        self.assertRegex(tasks, r'"attempts?": ?1')
        self.assertNotRegex(tasks, r'"attempts?": ?2')

    def test_crash_of_an_unrelated_call_loses_no_value(self) -> None:
        self.agent("n1", "-slots", "1")
        self.agent("n2", "-slots", "1")
        self.check(CRASH % "pool", "{3} 1\n", losses=1)

    @needs_mounts
    def test_call_that_changes_the_project_returns_its_value(self) -> None:
        self.write("project/data", "")
        self.check("""
            os.chdir("project")

            @delayed
            def save(value):
                open(f"file{value}", "w").close()
                return numpy.full(300_000, value)

            ones = delayed(numpy.ones)(300_000, int)
            with scagent.Executor(1, local=True, project=True) as pool:
                print(total(add(save(2), save(4), ones), pool))
            print(*sorted(os.listdir()))
        """, "{7}\ndata file2 file4\n")

    def test_graph_uses_the_process_of_plain_calls(self) -> None:
        self.check("""
            def describe(): return os.getpid(), hash("a")

            hashes = set()
            for options in {}, {"setup": "true"}:
                with scagent.Executor(1, local=True, **options) as pool:
                    plain = pool.submit(describe).result()
                    graph = delayed(describe)()
                    assert graph.compute(scheduler=pool.get) == plain

                    hashes.add(plain[1])
                    print(pool.submit(os.getenv, "PYTHONHASHSEED").result())
            print(len(hashes))
        """, "None\nNone\n2\n")

    def test_plain_calls_keep_the_seed_of_their_worker(self) -> None:
        self.agent("n1", "-task-env", "PYTHONHASHSEED=0")
        self.check("""
            def has_seed(): return sys.flags.hash_randomization

            with scagent.Executor(1) as pool:
                print(pool.submit(has_seed).result())
                print(delayed(has_seed)().compute(scheduler=pool.get))
        """, "0\n1\n")

    def test_siblings_share_a_worker(self) -> None:
        self.agent("n1", "-slots", "2")
        self.agent("n2", "-slots", "2")
        self.check("""
            @delayed
            def node():
                count_run("node")
                while runs("node") < 2: time.sleep(0.01)
                return os.environ["SCAGENT_NODE"]

            with scagent.Executor() as pool:
                pair = delayed(set)([node(), node()])
                print(len(pair.compute(scheduler=pool.get)))
        """, "1\n")


class PlanTest(unittest.TestCase):
    def test_each_slot_begins_with_another_family(self) -> None:
        graph: dict[str, object] = {"top": (max, "a", "b", "c", "d")}
        for family in "abcd":
            graph[family] = max, family + "1", family + "2"
            graph[family + "1"] = graph[family + "2"] = abs, 1

        chains = Plan(graph, "top").chains(may_join=True, slots=2)
        labels = [chain.siblings for chain in chains if chain.siblings]

        first_positions = [labels.index(label) for label in labels]
        self.assertEqual(first_positions, [0, 1, 0, 1, 4, 5, 4, 5])
