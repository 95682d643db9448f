"""The modules of the package import each other in one direction."""

import ast
import graphlib
import unittest
from pathlib import Path

from .support import PACKAGE


def imported_by(source: Path) -> set[str]:
    """Returns the package's modules that a file imports.

    Imports inside a function or under TYPE_CHECKING count too.
    """
    modules: set[str] = set()
    for node in ast.walk(ast.parse(source.read_text(encoding="utf-8"))):
        if not isinstance(node, ast.ImportFrom):
            continue

        package, _, module = (node.module or "").rpartition(".")
        if node.level and not module:
            modules.update(alias.name for alias in node.names)
        elif node.level or package == "scagent":
            modules.add(module)
    return modules


class Imports(unittest.TestCase):
    def test_modules_form_no_cycle(self) -> None:
        sources = (PACKAGE / "scagent").glob("*.py")
        graph = {source.stem: imported_by(source) for source in sources}

        self.assertIn("_dask", graph["_executor"])  # inside a function
        graphlib.TopologicalSorter(graph).prepare()  # CycleError lists one
