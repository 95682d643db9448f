"""The executor in a real IPython."""

import importlib.util
import unittest

from .support import Case


@unittest.skipUnless(importlib.util.find_spec("IPython"), "needs IPython")
class IPythonTest(Case):
    def test_autoreload_reaches_the_pool(self) -> None:
        self.env["IPYTHONDIR"] = str(self.dir)
        self.write("model.py", """
            RATE = 10
            def rate(): return RATE
            def score(): return 20
            class Model:
                DEPTH = 30
                def depth(self): return self.DEPTH
                def fit(self): return 40
            # more
        """)
        self.check("""
            import pathlib
            from IPython import InteractiveShell
            shell = InteractiveShell.instance()
            def cell(code): shell.run_cell(code).raise_error()

            file = pathlib.Path("model.py")
            def edit(old, new, function):
                time.sleep(0.06)
                later = file.stat().st_mtime + 2
                file.write_text(file.read_text().replace(old, new))
                os.utime(file, (later, later))
                cell(f"print({function}(), pool.submit({function}).result())")

            cell("%load_ext autoreload")
            cell("%autoreload 2")
            cell("import model, scagent")
            cell("pool = scagent.Executor(local=True)")
            cell("old = model.Model()")
            cell("assert pool.submit(model.score).result() == 20")

            edit("20", "21", "model.score")
            edit("21", "22", "model.score")
            edit("40", "41", "old.fit")
            edit("# more", "def new(): return 50", "model.new")
            edit("10", "11", "model.rate")
            edit("30", "31", "old.depth")
        """, "21 21\n22 22\n41 41\n50 50\n11 11\n31 31\n")
