"""Finds the statements that the program has run on its way to an executor."""

from __future__ import annotations

import ast
import contextlib
import os
import sys
from collections.abc import Iterator
from typing import Any

from ._scopes import FUNCTIONS, PLAIN, blocks_of, is_a

# A test may call these, since they have no effect.
READERS = "len", "get", "getenv", "isinstance"


def statements_before(body: list[Any], line: int) -> Iterator[ast.stmt]:
    """Yields the statements of a block that may have run before a line."""
    for node in body:
        is_loop = isinstance(node, (ast.For, ast.While))
        first, last = _lines_of([node])

        if last < line or (is_loop and first <= line):
            yield node
        elif first <= line and not isinstance(node, FUNCTIONS):
            for block in filter(None, blocks_of(node)):
                is_skipped = _lines_of(block)[1] < line
                if isinstance(node, ast.Try) or not is_skipped:
                    yield from statements_before(block, line)


def _lines_of(block: list[Any]) -> tuple[int, int]:
    # A case of a match statement has no position of its own.
    first = getattr(block[0], "pattern", block[0])
    last = block[-1].body[-1] if hasattr(block[-1], "pattern") else block[-1]
    return first.lineno, last.end_lineno


def skipped_by(node: ast.If, variables: dict[str, Any]) -> list[ast.stmt]:
    """Returns the branch that the command line or the environment rules out.

    It evaluates the test again, with the variables of the running functions.
    So the answer is a guess, and it is empty if the test reads anything else.
    """
    inner = (n for part in node.body + node.orelse for n in ast.walk(part))
    assigned = {name_of(n) for n in inner if _is_assigned(n)}

    for part in ast.walk(node.test):
        if isinstance(part, ast.Call) and name_of(part.func) not in READERS:
            return []
        if name_of(part) in assigned or _is_assigned(part):
            return []
        if isinstance(part, ast.Name) and part.id not in READERS:
            if not _is_input(variables.get(part.id, node)):
                return []

    with contextlib.suppress(Exception):
        test = compile(ast.Expression(node.test), "", "eval")
        return node.orelse if eval(test, dict(variables)) else node.body
    return []


def name_of(node: ast.AST) -> str:
    return str(getattr(node, "attr", None) or getattr(node, "id", ""))


def _is_assigned(node: ast.AST) -> bool:
    is_stored = isinstance(getattr(node, "ctx", None), ast.Store)
    return is_stored and bool(name_of(node))


def _is_input(value: object) -> bool:
    is_parsed = type(value).__name__ in ("Namespace", "Values")
    return is_parsed or is_a(value, *PLAIN) or value is os or value is sys
