"""Turns a top-level statement of the script into a function for workers."""

from __future__ import annotations

import ast
import copy
import types
from collections.abc import Iterable
from typing import Any, NamedTuple

from ._changes import Analysis, Source
from ._replay import Place
from ._scopes import DEFINITIONS, FUNCTIONS, executed

BLOCKS = "body", "orelse", "finalbody"


class Statement(NamedTuple):
    """The arguments of _replay.run."""

    function: Any
    modules: list[str]
    values: dict[str, object]
    places: dict[str, Place]


def _names_in(nodes: Iterable[ast.AST], *contexts: type) -> set[str]:
    names = (node for node in nodes if isinstance(node, ast.Name))
    return {name.id for name in names if isinstance(name.ctx, contexts)}


def as_function(
    node: ast.stmt, script: Source, analysis: Analysis
) -> Statement:
    """Raises ValueError if a value that the statement read is gone."""
    scope = script.scope
    node = _decoration_of(node, script) or _pruned(node, script, analysis)

    nodes = list(executed(node))
    read = _names_in(nodes, ast.Load) - _bound_by(nodes)
    if lost := read & _rebound_after(node, script):
        raise ValueError(f"the script has changed {min(lost)} since")

    known = read & scope.variables.keys()
    places = {n: scope.places[n] for n in known if n in scope.places}
    values = {n: scope.variables[n] for n in known - places.keys()}

    used = filter(None, map(scope.exact_place, nodes))
    modules = sorted({place.module for place in used})
    function = _compile(node, sorted(known), script)
    return Statement(function, modules, values, places)


def _decoration_of(node: ast.stmt, script: Source) -> ast.stmt | None:
    """Returns a statement that decorates the script's existing class.

    Running the definition again would register another class of that name.
    """
    if not isinstance(node, ast.ClassDef) or not node.decorator_list:
        return None

    decorated: ast.expr = ast.Name(node.name, ast.Load())
    for decorator in reversed(node.decorator_list):
        callee = script.scope.value(getattr(decorator, "func", decorator))
        if getattr(callee, "__module__", "") != "dataclasses":
            decorated = ast.Call(decorator, [decorated], [])

    if isinstance(decorated, ast.Name):
        return None
    return ast.copy_location(ast.Expr(decorated), node)


def _pruned(top: ast.stmt, script: Source, analysis: Analysis) -> ast.stmt:
    """Removes the inner statements that the changes don't depend on."""
    read = _names_in(executed(top), ast.Load)

    def is_needed(node: ast.stmt) -> bool:
        nodes = list(executed(node))
        if any(isinstance(n, (ast.Break, ast.Continue)) for n in nodes):
            return True
        if read & _bound_by(nodes):
            return True
        return bool(analysis.of_statement(node, script.scope).changes)

    def prune(node: Any) -> Any:
        node = copy.copy(node)
        if isinstance(node, DEFINITIONS):
            return node

        for name in BLOCKS:
            if block := getattr(node, name, None):
                kept = [prune(inner) for inner in block if is_needed(inner)]
                setattr(node, name, kept or [ast.Pass()])
        if hasattr(node, "handlers"):
            node.handlers = [prune(handler) for handler in node.handlers]
        return node

    pruned: ast.stmt = prune(top)
    return pruned


def _bound_by(nodes: list[ast.AST]) -> set[str]:
    names = _names_in(nodes, ast.Store, ast.Del)
    for node in nodes:
        if isinstance(node, DEFINITIONS):
            names.add(node.name)
        elif isinstance(node, ast.alias):
            names.add(node.asname or node.name.partition(".")[0])
    return names


def _rebound_after(statement: ast.stmt, script: Source) -> set[str]:
    """Returns the globals that later top-level code assigns or deletes."""
    start = statement.lineno, statement.col_offset
    pending: list[ast.AST] = [
        n for n in script.tree.body if (n.lineno, n.col_offset) > start
    ]
    nodes = []
    while pending:
        node = pending.pop()
        nodes.append(node)

        # These have variables of their own.
        if not isinstance(node, (*FUNCTIONS, ast.ClassDef, ast.comprehension)):
            pending += ast.iter_child_nodes(node)
    return _names_in(nodes, ast.Store, ast.Del)


def _compile(
    node: ast.stmt, parameters: list[str], script: Source
) -> types.FunctionType:
    tree: Any = ast.parse(f"def top_level({', '.join(parameters)}): pass")
    tree.body[0].body = [node]
    tree.body[:0] = [
        future
        for future in script.tree.body
        if isinstance(future, ast.ImportFrom) and future.module == "__future__"
    ]

    ast.fix_missing_locations(tree)
    module = compile(tree, script.file, "exec", dont_inherit=True)
    code = next(c for c in module.co_consts if isinstance(c, types.CodeType))
    return types.FunctionType(code, script.scope.variables)
