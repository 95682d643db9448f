"""Reads the caller's script for import_main. _script loads it."""

from __future__ import annotations

import ast
import os
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path

from ._modules import Modules
from ._notices import warn
from ._program import script_file
from ._records import describe_caller
from ._scopes import DEFINITIONS
from ._script import NAME, NEEDS_GUARD, Script


def read_script(modules: Modules) -> Script | None:
    """Reads the running script, and adds its imports to modules.

    If no script is running, it warns and returns None.
    """
    file = script_file()
    if not file:
        warn("import_main=True has no effect, because no script is running")
        return None

    source = Path(file).read_bytes()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the user has already seen them
        tree = ast.parse(source, file)
        code = compile(tree, file, "exec", dont_inherit=True)

    # This catches a missing guard. If there is one but the pool is created
    # outside it, check_guard notices that on a worker.
    if not _names_main(tree):
        raise RuntimeError(NEEDS_GUARD)

    package = sys.modules["__main__"].__package__ or ""
    modules.add_imports(code, package)

    place = modules.project.name_of(file) if modules.project else None
    return Script(
        source=source,
        place=place or Path(*package.split("."), Path(file).name).as_posix(),
        package=package,
        names=_names_of_top(tree),
        definitions=_definitions_of_top(tree),
        logs=describe_caller(),
        relative_logs={} if modules.project else _relative_logs(),
    )


def _relative_logs() -> dict[str, str]:
    here = os.getcwd()
    return {
        Path(path).relative_to(here).as_posix(): path
        for path in describe_caller() or ()
        if Path(path).is_relative_to(here)
    }


def _names_main(tree: ast.AST) -> bool:
    constants = (n for n in ast.walk(tree) if isinstance(n, ast.Constant))
    return any(n.value in ("__main__", NAME) for n in constants)


def _names_of_top(tree: ast.Module) -> frozenset[str]:
    """Returns the globals that only unguarded top-level code assigns."""
    bindings = list(_bindings(tree, is_guarded=False))
    early = {name for name, is_guarded, _ in bindings if not is_guarded}
    late = {name for name, is_guarded, _ in bindings if is_guarded}

    for node in ast.walk(tree):
        if isinstance(node, ast.Global):
            late.update(node.names)
    return frozenset(early - late)


def _definitions_of_top(tree: ast.Module) -> frozenset[str]:
    bindings = _bindings(tree, is_guarded=False)
    found = [(name, guarded) for name, guarded, defines in bindings if defines]
    return frozenset(name for name, _ in found if (name, True) not in found)


def _bindings(
    node: ast.AST, is_guarded: bool
) -> Iterator[tuple[str, bool, bool]]:
    """Yields (name, under the guard?, bound by def or class?) per binding."""
    if isinstance(node, DEFINITIONS):
        yield node.name, is_guarded, True
        return

    if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        yield node.id, is_guarded, False
    if isinstance(node, ast.If) and _names_main(node.test):
        is_guarded = True

    for child in ast.iter_child_nodes(node):
        yield from _bindings(child, is_guarded)
