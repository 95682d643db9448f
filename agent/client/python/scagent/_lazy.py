"""Keeps an unresolved `lazy import` of Python 3.15 lazy in a pickle.

Resolving it in the caller would import a module that only workers may have.
"""

from __future__ import annotations

import copyreg
import gc
import sys
import types
from typing import Any, NamedTuple

LazyImport: Any = getattr(types, "LazyImportType", None)


class Declaration(NamedTuple):
    """Unpickles as the placeholder that a lazy import of name binds.

    is_member means `lazy from a import b` rather than `lazy import a.b`.
    """

    name: str
    is_member: bool = False

    def __reduce__(self) -> tuple[Any, ...]:
        return _declare, tuple(self)


def pending_names() -> set[str]:
    """Returns the names of unresolved imports. Some may not be modules."""
    return set(getattr(sys, "lazy_modules", ()))


def submodules_for(
    code: types.CodeType, variables: dict[str, object]
) -> list[Declaration]:
    """Declares the submodules that code may reach through its globals.

    After `lazy import a.b` and `lazy import a.c`, the global a stands for
    both. cloudpickle only finds imported submodules of an imported package.
    """
    names = pending_names()
    if LazyImport in map(type, variables.values()):
        names.update(sys.modules.copy())

    prefixes = tuple(f"{name}." for name in variables)
    return [
        Declaration(name)
        for name in sorted(n for n in names if n.startswith(prefixes))
        if all(_uses(code, part) for part in name.split("."))
    ]


def _uses(code: types.CodeType, name: str) -> bool:
    nested = (c for c in code.co_consts if isinstance(c, types.CodeType))
    return name in code.co_names or any(_uses(c, name) for c in nested)


def _reduce(placeholder: Any) -> Any:
    # A placeholder has no attributes. Its repr is <lazy_import 'a.b'>, and
    # for a member, it refers to the placeholder of the module.
    name = repr(placeholder).split("'")[1]
    is_member = LazyImport in map(type, gc.get_referents(placeholder))
    return _declare, (name, is_member)


def _declare(name: str, is_member: bool) -> object:
    scope: dict[str, object] = {}
    if is_member:
        module, _, member = name.rpartition(".")
        exec(f"lazy from {module} import {member}", scope)
        return scope[member]

    exec(f"lazy import {name}", scope)
    return scope[name.partition(".")[0]]


def register() -> None:
    """Teaches all picklers, as a result may contain a lazy import too."""
    if LazyImport:
        copyreg.pickle(LazyImport, _reduce)
