"""Compares what calls see of a script's settings with multiprocessing.

Each row has a statement and an expression that shows its effect. One script
makes all statements, and evaluates the expressions in each kind of pool.
"""

from __future__ import annotations

import ast
import textwrap

from .support import needs_mounts
from .test_main import ProgramCase

CONFIG = """
    import os
    SCALE = STEP = WIDTH = LOADED = NAMED = INDIRECT = 1
    ROOT = os.path.join("a", "b")
    TABLE = {"a": 1}
    KNOWN = []
    handlers = {}

    class Limits:
        depth = 1

    class Settings:
        size = color = 1

    settings = Settings()
    def current(): return settings
    def double(x): return 2 * x
    def register(f): handlers[f.__name__] = f; return f
    def load(n): global LOADED; LOADED = n
"""

LIBRARY = """
    class Context:
        digits = 15
        def root(self): return self.digits

    context = Context()
    root = context.root
    units = {"m": 1}
    level = limit = 0
    def set_level(n): global level; level = n
    def digits(): return context.digits
    def unit(name): return units.get(name)
"""

MYLOG = """
    import logging, os, pathlib
    os.makedirs("logs", exist_ok=True)
    logging.addLevelName(15, "VERBOSE")
    logging.VERBOSE = 15
    logging.Logger.verbose = lambda self: "verbose"
    pathlib.PurePath.shout = lambda self: str(self).upper()
"""

IMPORTS = """
import csv, decimal, logging, multiprocessing, pathlib, random, shutil, socket
import calendar, json, mimetypes, threading, warnings
import numpy, config, library, mylog
from config import TABLE
from library import context, root, units
from random import gauss
from numpy.random import rand
"""

# These count wherever the script makes them.
ASSIGNMENTS = [
    ("config.SCALE = 7", "config.SCALE"),
    ("config.STEP += 2", "config.STEP"),
    ("config.ROOT = 'c'", "config.ROOT"),
    ("config.NEW = [1]", "config.NEW"),
    ("if len(sys.argv) < 9: config.WIDTH = 3", "config.WIDTH"),
    ("for n in ['NAMED']: setattr(config, n, 4)", "config.NAMED"),
    ("TABLE['b'] = 2", "config.TABLE"),
    ("config.KNOWN.append('x')", "config.KNOWN"),
    ("config.Limits.depth = 5", "config.Limits().depth"),
    ("config.settings.size = 6", "config.settings.size"),
    ("own = config.current(); own.color = 8", "config.settings.color"),
    ("config.load(9)", "config.LOADED"),
    ("config.double = lambda x: 3 * x", "config.double(1)"),
    ("config.register(abs)", "list(config.handlers)"),
    ("library.limit = 11", "library.limit"),
    ("context.digits = 50", "(library.digits(), root(), context.digits)"),
    ("units['km'] = 1000", "library.unit('km')"),
    ("logging.TRACE = 5", "logging.TRACE"),
    ("logging.addLevelName(5, 'TRACE')", "logging.getLevelName(5)"),
    ("warnings.formatwarning = max", "warnings.formatwarning(1, 2)"),
    ("threading.MINE = 1", "threading.MINE"),
    ("json.encoder.INFINITY = 1.5", "json.encoder.INFINITY"),
    ("pass", "logging.getLogger().verbose()"),
    ("pass", "(logging.getLevelName(15), logging.VERBOSE)"),
    ("pass", "pathlib.PurePath('a').shout()"),
    ("sys.setrecursionlimit(1234)", "sys.getrecursionlimit()"),
    ("decimal.getcontext().prec = 6", "str(decimal.Decimal(1) / 7)"),
    ("numpy.seterr(divide='raise')", "numpy.geterr()['divide']"),
    ("logging.getLogger('a').setLevel(3)", "logging.getLogger('a').level"),
    ("pass", "(random.seed(3), gauss(0, 1))"),
    ("pass", "(numpy.random.seed(3), rand())"),
    ("pass", "(setattr(context, 'digits', 9), library.digits(), root())"),
]

# These count above the guard. The seeds are read before the rows above.
CALLS = [
    ("random.seed(1)", "gauss(0, 1)"),
    ("numpy.random.seed(1)", "rand()"),
    ("library.set_level(12)", "library.level"),
    ("socket.setdefaulttimeout(13)", "socket.getdefaulttimeout()"),
    ("csv.register_dialect('mine')", "'mine' in csv.list_dialects()"),
    ("calendar.setfirstweekday(6)", "calendar.firstweekday()"),
    ("mimetypes.add_type('a/b', '.ab')", "mimetypes.guess_type('x.ab')"),
    ("sys.setswitchinterval(0.25)", "sys.getswitchinterval()"),
    (
        "shutil.register_archive_format('mine', max)",
        "'mine' in dict(shutil.get_archive_formats())",
    ),
]

POOLS = """
options = dict(local=True, env=["PYTHONPATH"])
with multiprocessing.get_context({method!r}).Pool(1) as pool:
    print(pool.apply(look))
for project in False, True:
    with scagent.Pool(1, project=project, **options) as pool:
        print(pool.apply(look))
    with scagent.Executor(1, project=project, **options) as pool:
        print(pool.submit(look).result())
"""

GUARD = 'if __name__ == "__main__":\n'


def indented(text: str) -> str:
    return textwrap.indent(text, "    ")


@needs_mounts
class SettingsTable(ProgramCase):
    def compare(
        self, rows: list[tuple[str, str]], method: str, layout: str
    ) -> None:
        self.write("work/config.py", CONFIG)
        self.write("work/mylog.py", MYLOG)
        library = self.write("site-packages/library.py", LIBRARY)
        self.env["PYTHONPATH"] = str(library.parent)

        changes = "".join(statement + "\n" for statement, _ in rows)
        pools = POOLS.format(method=method)
        look = f"def look(): return [{', '.join(e for _, e in rows)}]\n"
        script = IMPORTS + look + layout.format(
            changes=changes,
            pools=pools,
            inner_changes=indented(changes),
            inner_pools=indented(pools),
        )
        self.program("run.py", script)

        output = self.python("run.py")
        lines = output.splitlines()
        self.assertEqual(len(lines), 5, output)

        want, *others = map(ast.literal_eval, lines)
        for got in others:
            self.assertEqual(list(zip(rows, got)), list(zip(rows, want)))

    def test_above_the_guard_as_with_spawn(self) -> None:
        layout = "{changes}" + GUARD + "{inner_pools}"
        self.compare(CALLS + ASSIGNMENTS, "spawn", layout)

    def test_under_the_guard_as_with_fork(self) -> None:
        layout = GUARD + "{inner_changes}{inner_pools}"
        self.compare(ASSIGNMENTS, "fork", layout)

    def test_in_main_as_with_fork(self) -> None:
        layout = "def main():\n{inner_changes}{inner_pools}"
        self.compare(ASSIGNMENTS, "fork", layout + GUARD + "    main()")

    def test_without_a_guard_as_with_fork(self) -> None:
        self.compare(ASSIGNMENTS, "fork", "{changes}{pools}")
