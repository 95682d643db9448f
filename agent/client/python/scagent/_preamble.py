"""What the calls of a group share, in a worker process. _rows sends it.

The first call of each group brings it, because a group has no files.
"""

from __future__ import annotations

from typing import Any

from . import _state

_function: list[str] = []
_definitions: dict[bytes, list[str]] = {}


def begin(
    function: str, definitions: dict[bytes, list[str]], files: dict[str, bytes]
) -> None:
    global _function, _definitions
    _function = [function]
    _definitions = definitions
    _state.inline_files = files


def function() -> Any:
    """Each call gets its own copy of a callable with state."""
    return _state.load(_function)


def definition(key: bytes) -> Any:
    return _state.definition(key, _definitions[key])
