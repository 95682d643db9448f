"""Resolves the names in a module's source to the objects that they refer to.

It runs in the caller after the code has run, so it can look at real values.
"""

from __future__ import annotations

import ast
import builtins
import contextlib
import functools
import importlib.util
import inspect
import sys
import types
from collections.abc import Iterator
from typing import Any

from ._replay import Place

MISSING: Any = object()
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda
DEFINITIONS = ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef
PLAIN = type(None), bool, int, float, complex, str, bytes


def is_guard(node: ast.AST) -> bool:
    """Reports whether node is an `if` that tests for __main__."""
    if not isinstance(node, ast.If):
        return False

    constants = (n for n in ast.walk(node.test) if isinstance(n, ast.Constant))
    return any(n.value in ("__main__", "__mp_main__") for n in constants)


def executed(node: ast.AST) -> Iterator[ast.AST]:
    """Yields the nodes that run on import, in the order of the source.

    That excludes the bodies of functions and of the __main__ guard. For speed,
    it also leaves out constants.
    """
    pending = [node]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.Constant) or is_guard(node):
            continue

        yield node
        if isinstance(node, ast.Name):
            continue
        if isinstance(node, FUNCTIONS):
            pending += [node.args, *getattr(node, "decorator_list", ())]
        else:
            pending += reversed([*ast.iter_child_nodes(node)])


def statements(node: ast.AST) -> Iterator[ast.AST]:
    """Like executed, but it doesn't enter expressions."""
    if is_guard(node):
        return

    yield node
    if not isinstance(node, FUNCTIONS):
        for block in blocks_of(node):
            for inner in block:
                yield from statements(inner)


def blocks_of(node: ast.AST) -> list[list[Any]]:
    names = "body", "handlers", "cases", "orelse", "finalbody"
    return [getattr(node, name, []) for name in names]


def value_at(place: Place) -> Any:
    """Returns the object at a place, or MISSING."""
    with contextlib.suppress(Exception):
        module = sys.modules[place.module]
        return functools.reduce(getattr, place.path, module)
    return MISSING


def _peek(place: Place) -> Any:
    module = sys.modules.get(place.module, MISSING)
    return functools.reduce(_attribute, place.path, module)


def _attribute(value: object, name: str) -> Any:
    """Like getattr, but it runs no property and resolves no lazy import."""
    found = inspect.getattr_static(value, name, MISSING)
    if is_a(found, types.FunctionType, classmethod, staticmethod):
        return getattr(value, name, MISSING)

    is_computed = hasattr(type(found), "__get__") and not callable(found)
    return MISSING if is_computed else found


def is_a(value: object, *classes: type) -> bool:
    """Like isinstance, but doesn't make a lazy proxy load its object."""
    return issubclass(type(value), classes)


def _place_of_module(value: object) -> Place | None:
    if not is_a(value, types.ModuleType):
        return None

    name = _attribute(value, "__name__")
    return Place(name) if sys.modules.get(name) is value else None


def _member(place: Place, name: str) -> Place:
    member = Place(place.module, (*place.path, name))
    return _place_of_module(_peek(member)) or member


class Scope:
    """The names of a module, or of one call of a function in it.

    Attributes:
        places: for each imported name or alias, where its object belongs.
        copied: the places from which a name got its value, even if one of
            the two has been assigned since.
        local_names: the function's other local names.
        local_values: their values, if the call is still running.
        declared: the names of the function's global statements.
    """

    def __init__(self, variables: dict[str, Any]) -> None:
        self.variables = variables
        self.module: str = variables.get("__name__", "")
        self.places: dict[str, Place] = {}
        self.copied: set[Place] = set()
        self.local_names: set[str] = set()
        self.local_values: dict[str, Any] = {}
        self.declared: set[str] = set()

    def for_function(self, code: types.CodeType | None) -> Scope:
        inner = Scope(self.variables)
        if code:
            inner.local_names = {*code.co_varnames, *code.co_cellvars}
            inner.local_names.update(code.co_freevars)

        for name in self.places.keys() - inner.local_names:
            inner.places[name] = self.places[name]
        return inner

    def imported_by(self, node: ast.AST) -> list[str]:
        """Returns the loaded modules that a statement names, parents first."""
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            source = self._source_of(node)
            names = [f"{source}.{alias.name}" for alias in node.names]

        modules = []
        for parts in (name.split(".") for name in names):
            modules += [".".join(parts[:n + 1]) for n in range(len(parts))]
        return [name for name in modules if sys.modules.get(name)]

    def _source_of(self, node: ast.ImportFrom) -> str:
        relative = "." * node.level + (node.module or "")
        with contextlib.suppress(ImportError, ValueError):
            package = self.variables.get("__package__")
            return importlib.util.resolve_name(relative, package)
        return ""

    def learn(self, node: ast.AST) -> None:
        """Records the names that an import or an alias binds."""
        if isinstance(node, ast.Import):
            for alias in node.names:
                top = alias.name.partition(".")[0]
                module = alias.name if alias.asname else top
                self._bind(alias.asname or top, Place(module))

        elif isinstance(node, ast.ImportFrom):
            source = Place(self._source_of(node))
            names = {a.asname or a.name: a.name for a in node.names}
            if "*" in names:
                exported = getattr(value_at(source), "__dict__", ())
                names = {n: n for n in exported if not n.startswith("_")}
            for name, original in names.items():
                self._bind(name, _member(source, original))

        elif isinstance(node, ast.Assign):
            target = node.targets[0]
            if isinstance(target, ast.Name):
                self._bind(target.id, self.exact_place(node.value))

    def _bind(self, name: str, place: Place | None) -> None:
        if not place or (value := value_at(place)) is MISSING:
            return

        self.copied.add(place)
        if name in self.local_names or self.variables.get(name) is value:
            self.places[name] = place

    def value(self, node: ast.AST) -> Any:
        """Returns the value of a name or a chain of attributes, or MISSING."""
        if isinstance(node, ast.Attribute):
            return _attribute(self.value(node.value), node.attr)
        if not isinstance(node, ast.Name):
            return MISSING

        if node.id in self.local_names:
            place = self.places.get(node.id)
            if place:
                return value_at(place)
            return self.local_values.get(node.id, MISSING)
        return self.variables.get(node.id, getattr(builtins, node.id, MISSING))

    def exact_place(self, node: ast.AST) -> Place | None:
        place, is_exact = self.place(node)
        return place if is_exact else None

    def place(self, node: ast.AST) -> tuple[Place | None, bool]:
        """Returns where an expression starts, and whether it also ends there.

        For example, config.TABLE[0].size starts at config.TABLE. The place is
        None for local variables and for the script's own globals.
        """
        if isinstance(node, ast.Name):
            return self._place_of_name(node.id), True

        if isinstance(node, ast.Attribute):
            place, is_exact = self.place(node.value)
            if place and is_exact and node.attr != "__dict__":
                return _member(place, node.attr), True
            return place, False

        if isinstance(node, ast.Subscript):
            return self.place(node.value)[0], False
        if not isinstance(node, ast.Call):
            return None, False

        callee = self.value(node.func)
        if callee is globals and self.module != "__main__":
            return Place(self.module), False
        if (callee is vars or callee is getattr) and node.args:
            return self.place(node.args[0])[0], False
        return self.place(node.func)[0], False

    def _place_of_name(self, name: str) -> Place | None:
        if name in self.places:
            return self.places[name]
        if name in self.local_names:
            return _place_of_module(self.local_values.get(name))
        if name not in self.variables:
            return None

        if module := _place_of_module(self.variables[name]):
            return module
        return self.global_place(name)

    def global_place(self, name: str) -> Place | None:
        """Returns the place that an assignment to a global changes."""
        is_script = self.module == "__main__"
        return None if is_script else Place(self.module, (name,))
