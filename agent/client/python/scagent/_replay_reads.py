"""Finds the names that the user's code may read on a worker.

It compares only names, so any variable or attribute of that name counts.
_replay.omit turns a read that it misses into an error.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable

# Code that uses one of these may read a global without naming it.
READS_ALL = {"vars", "globals", "dir", "__dict__", "getmembers", "eval"}


def names_read(script: ast.Module, modules: list[ast.Module]) -> set[str]:
    """Leaves out the functions that only the script's top level calls."""
    body = [node for tree in (script, *modules) for node in tree.body]
    callees = {
        node.value.func
        for node in script.body
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call)
    }
    others = (
        node
        for top in body
        for node in ast.walk(top)
        if node not in callees
        if not isinstance(node, ast.alias) or node.asname
    )
    finished = _names_of(callees) - _names_of(others)

    def may_run(node: ast.stmt) -> bool:
        if not isinstance(node, ast.FunctionDef) or node.decorator_list:
            return True
        return node.name not in finished

    return _names_of(n for top in body if may_run(top) for n in ast.walk(top))


def _names_of(nodes: Iterable[ast.AST]) -> set[str]:
    names = set()
    for node in nodes:
        if isinstance(node, ast.AugAssign):
            node = node.target
        elif isinstance(getattr(node, "ctx", None), ast.Store):
            continue

        if isinstance(node, ast.Name):
            names.add(node.id)
        elif isinstance(node, ast.Attribute):
            names.add(node.attr)
        elif isinstance(node, ast.alias):
            names.add(node.name)
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            names.add(node.value)
    return names
