"""Reading compiled code, and Python's cache of it."""

import argparse
import ast
import dis
import importlib.util
import marshal
import os
import py_compile
import unittest
from pathlib import Path
from types import CodeType
from unittest import mock

from scagent import _bytecode
from scagent._bytecode import HEADER, globals_in, imports_of

from .support import Case

SECOND = 1_700_000_000


class NamesTest(unittest.TestCase):
    def test_globals_are_those_that_dis_finds(self) -> None:
        source = Path(argparse.__file__).read_bytes()
        codes = [compile(source, "", "exec")]
        for code in codes:
            codes += [c for c in code.co_consts if isinstance(c, CodeType)]
            steps = dis.get_instructions(code)
            want = {s.argval for s in steps if s.opname.endswith("_GLOBAL")}
            self.assertEqual(globals_in(code), want)

    def test_imports_are_those_that_dis_finds(self) -> None:
        for module in argparse, ast, dis, os, mock, unittest:
            source = Path(str(module.__file__)).read_bytes()
            code = compile(source, "", "exec")
            found = imports_of(code, "p")

            _bytecode._own_imports.cache_clear()
            with mock.patch.object(_bytecode, "NEWEST_KNOWN", (3, 0)):
                self.assertEqual(found, imports_of(code, "p"))
            self.assertTrue(found)

    def test_unknown_python_is_read_with_dis(self) -> None:
        source = "".join(f"x{n} = {n}.5\n" for n in range(300))
        source += "global g\ng = 1\nimport a\nfrom .b import c"
        code = compile(source, "", "exec")

        with mock.patch.multiple(_bytecode, NEWEST_KNOWN=(3, 0), _decode=None):
            self.assertEqual(imports_of(code, "p"), ["a", "p.b", "p.b.c"])
            self.assertEqual(globals_in(code), {"g"})

    def test_imports_after_many_names_are_found(self) -> None:
        source = "".join(f"x{n} = {n}.5\n" for n in range(300))
        source += "import a.b\nfrom ..c import d\ndef f(): from . import e"
        self.assertCountEqual(
            imports_of(compile(source, "", "exec"), "p.q"),
            ["a.b", "p.c", "p.c.d", "p.q", "p.q.e"],
        )


class CacheTest(Case):
    def test_cache_is_used_until_the_source_changes(self) -> None:
        source = self.write("model.py", "def f(): return 'source'")
        os.utime(source, (SECOND, SECOND + 0.1))
        cache = Path(importlib.util.cache_from_source(str(source)))
        mode = py_compile.PycInvalidationMode.TIMESTAMP
        py_compile.compile(str(source), invalidation_mode=mode)

        # Different code shows which of the two files a worker has loaded.
        code = compile("def f(): return 'cache'", "elsewhere", "exec")
        header = cache.read_bytes()[:HEADER.size]
        cache.write_bytes(header + marshal.dumps(code))
        os.utime(cache, (SECOND, SECOND + 0.5))

        script = """
            import model
            def look():
                return model.f(), model.f.__code__.co_filename[-8:]
            with scagent.Executor(local=True) as pool:
                print(*pool.submit(look).result())
        """
        self.check(script, "cache model.py\n")

        # This edit keeps the size and the second that the cache has recorded.
        source.write_text("def f(): return 'edited'")
        os.utime(source, (SECOND, SECOND + 0.9))
        self.check(script, "edited model.py\n")
