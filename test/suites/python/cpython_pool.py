"""Runs CPython's tests of multiprocessing.Pool against scagent.Pool.

    PYTHONPATH=agent/client/python python3 test/suites/python/cpython_pool.py

The tests come from the package "test" of the running Python, which Debian has
in libpython3.X-testsuite. Each pool has a private agent. The program is
SCAGENT_PROGRAM, or scagent in PATH.
"""

from __future__ import annotations

import functools
import importlib
import multiprocessing
import sys
import unittest
from typing import Any

import scagent

SKIPPED = {
    "test_make_pool": "counts the caller's child processes in Pool._pool",
    "test_pool_worker_lifetime": "reads the pids of children in Pool._pool",
    "test_pool_initializer": "shares a Manager's socket with the processes",
    "test_release_unused_processes": "mocks the start of child processes",
    "test_unpickleable_result": "needs a lambda to fail, but lambdas travel",
}

Pool = functools.partial(scagent.Pool, local=True)

# One test runs a script in a new interpreter, which ignores PYTHONPATH.
PRELUDE = f"""
import functools, multiprocessing, sys
sys.path += {sys.path!r}
import scagent
multiprocessing.Pool = functools.partial(scagent.Pool, local=True)
"""


def case_of(base: Any) -> Any:
    """Completes a base class, which CPython shares among kinds of pools."""
    members = {"TYPE": "processes", "Pool": staticmethod(Pool)}

    # These run on workers, which can import only the base.
    for name in vars(base):
        if name.startswith("_test_"):
            members[name] = getattr(base, name)

    return type(base.__name__.lstrip("_"), (base, unittest.TestCase), members)


def load_tests_of(module: Any) -> unittest.TestSuite:
    selected: list[tuple[Any, str]] = []
    for name, base in vars(module).items():
        if name.startswith("_TestPool"):
            case = case_of(base)
            tests = unittest.defaultTestLoader.getTestCaseNames(case)
            selected += [(case, test) for test in tests]

    selected += [
        (module.TestInitializers, "test_pool_initializer"),
        (module.TestPoolNotLeakOnFailure, "test_release_unused_processes"),
    ]

    suite = unittest.TestSuite()
    for case, test in selected:
        if reason := SKIPPED.get(test):
            setattr(case, test, unittest.skip(reason)(getattr(case, test)))
        suite.addTest(case(test))
    return suite


def main() -> int:
    try:
        module = importlib.import_module("test._test_multiprocessing")
    except ImportError as error:
        print(f"{sys.executable} lacks the tests of CPython: {error}")
        return 1

    helper: Any = sys.modules["test.support.script_helper"]
    run_python = helper.assert_python_ok
    helper.assert_python_ok = lambda c, script: run_python(c, PRELUDE + script)
    setattr(multiprocessing, "Pool", Pool)

    result = unittest.TextTestRunner(verbosity=2).run(load_tests_of(module))
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
