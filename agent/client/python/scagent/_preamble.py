"""Holds the preamble, the data that a group's calls share, on a worker.

It consists of the function, and the definitions and files that the calls need.
_rows sends it with each group's first call, because a group can't have input
files.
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
    """Unpickles the function. Each call gets its own copy of any state."""
    return _state.load(_function)


def definition(key: bytes) -> Any:
    return _state.definition(key, _definitions[key])
