"""Handles settings whose value names a colour map, a module or a program.

A library accepts such a name without checking it, and fails only when a call
uses it. So the pickled setting either includes what it names, or fails to load
on a host that lacks it.
"""

from __future__ import annotations

import importlib.util
import os
import shutil
import sys
from typing import Any, Callable, NamedTuple


class _Checked(NamedTuple):
    """Unpickles as the value, after step(*args) has succeeded."""

    value: object
    step: Callable[..., None]
    args: tuple[Any, ...]

    def __reduce__(self) -> tuple[Any, ...]:
        return _load, tuple(self)


def with_module(key: str, value: object) -> object:
    """Wraps a setting that selects a module, so that workers check for it.

    An example is a pandas engine option with the value "pyarrow".
    """
    if isinstance(value, str) and value.isidentifier() and _has_module(value):
        return _Checked(value, _need_modules, (value,))
    if key == "compute.use_numba" and value:
        return _Checked(value, _need_modules, ("numba",))
    return value


def of_matplotlib(key: str, value: Any) -> object:
    if key == "text.usetex" and value:
        return _Checked(value, _need_program, ("latex",))
    if key == "figure.hooks":
        modules = tuple(hook.partition(":")[0] for hook in value)
        return _Checked(value, _need_modules, modules)
    if not isinstance(value, str):
        return value

    if key == "image.cmap":
        return _with_colour_map(value)
    if os.path.isabs(value) and shutil.which(value):
        return _Checked(value, _need_program, (value,))
    return value


def _with_colour_map(name: str) -> object:
    """Wraps a colour map's name, with its colours if it isn't built in.

    A worker may have a different matplotlib, so even built-in names are
    checked.
    """
    registry = _colour_maps()
    if name not in registry:
        return name
    if name in getattr(registry, "_builtin_cmaps", ()):
        return _Checked(name, _need_colour_map, (name,))

    colours = registry[name]
    table = colours(range(colours.N)).astype("<f8").tobytes()
    extremes = {
        "bad": colours.get_bad().tolist(),
        "under": colours.get_under().tolist(),
        "over": colours.get_over().tolist(),
    }
    return _Checked(name, _lend_colour_map, (name, table, extremes))


def _colour_maps() -> Any:
    """Returns matplotlib's colour map registry, or {} before version 3.5."""
    return getattr(sys.modules["matplotlib"], "colormaps", {})


def _has_module(name: str) -> bool:
    if sys.modules.get(name):
        return True

    spec = importlib.util.find_spec(name)
    return bool(spec and spec.origin)  # a mere directory has no origin


# The rest runs in a worker process.


def _load(
    value: object, step: Callable[..., None], args: tuple[Any, ...]
) -> object:
    step(*args)
    return value


def _need_modules(*names: str) -> None:
    for name in names:
        if not _has_module(name):
            raise LookupError(f"the module {name} isn't installed")


def _need_program(name: str) -> None:
    if not shutil.which(name):
        raise LookupError(f"{name} isn't in PATH")


def _need_colour_map(name: str) -> None:
    registry = _colour_maps()
    if registry and name not in registry:
        raise LookupError(f"the colormap {name} isn't registered")


def _lend_colour_map(
    name: str, table: bytes, extremes: dict[str, list[float]]
) -> None:
    matplotlib = sys.modules["matplotlib"]
    registry = matplotlib.colormaps
    if not isinstance(registry.register, _Register):
        registry.register = _Register(registry)
    if name in registry and name not in registry.register.lent:
        return

    rows = sys.modules["numpy"].frombuffer(table, "<f8").reshape(-1, 4)
    colours = matplotlib.colors.ListedColormap(rows.copy(), name)
    registry.register(colours.with_extremes(**extremes))
    registry.register.lent.add(name)


class _Register:
    """Wraps registry.register, so that it can replace a copied colour map.

    The maps in lent were copied from the caller. Without this, a later import
    that registers one of their names would fail.
    """

    def __init__(self, registry: Any) -> None:
        self.lent: set[str] = set()
        self._registry = registry
        self._register = registry.register

    def __call__(self, cmap: Any, **options: Any) -> None:
        name = options.get("name") or getattr(cmap, "name", "")
        if name in self.lent:
            self.lent.remove(name)
            self._registry._cmaps.pop(name, None)
        self._register(cmap, **options)
