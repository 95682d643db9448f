"""Runs a callback once a module is imported, without causing the import."""

from __future__ import annotations

import importlib.util
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any, Callable

Step = Callable[[], None]

_steps: dict[str, dict[object, Step]] = {}


def after_import(name: str, step: Step, key: object = None) -> None:
    """Runs step now if the module is imported, or else right after it is.

    Steps run in order. A step replaces one with the same module and key.
    """
    if name in sys.modules:
        step()
        return

    _steps.setdefault(name, {})[key] = step
    if _finder not in sys.meta_path:
        sys.meta_path.insert(0, _finder)


class _Finder:
    def __init__(self) -> None:
        self._searching: set[str] = set()

    def find_spec(
        self, name: str, path: object = None, target: object = None
    ) -> ModuleSpec | None:
        if name not in _steps or name in self._searching:
            return None

        self._searching.add(name)
        try:
            spec: Any = importlib.util.find_spec(name)
        finally:
            self._searching.remove(name)

        if spec and spec.loader:
            spec.loader = _Loader(spec.loader)
        return spec  # type: ignore[no-any-return]


class _Loader:
    def __init__(self, original: Any) -> None:
        self._original = original

    def __getattr__(self, name: str) -> Any:
        return getattr(self._original, name)

    def exec_module(self, module: ModuleType) -> None:
        spec: Any = module.__spec__
        module.__loader__ = spec.loader = self._original
        self._original.exec_module(module)

        for step in _steps.pop(spec.name, {}).values():
            step()


_finder = _Finder()
