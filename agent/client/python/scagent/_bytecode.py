"""Reads compiled code: Python's cache of it, and the names that it uses."""

from __future__ import annotations

import contextlib
import dis
import functools
import importlib.util
import marshal
import struct
import sys
import types
import warnings
from importlib.util import MAGIC_NUMBER
from pathlib import Path
from typing import Any

# _decode knows the bytecode up to this version. Newer versions use dis.
NEWEST_KNOWN = 3, 15

IMPORT_NAME = dis.opmap["IMPORT_NAME"]
LOAD_CONST = dis.opmap["LOAD_CONST"]
CACHE = dis.opmap.get("CACHE")
USE_GLOBAL = {n for name, n in dis.opmap.items() if name.endswith("_GLOBAL")}

# The number of flag bits below the index in co_names, by opcode.
FLAG_BITS = {
    **dict.fromkeys(USE_GLOBAL, 0),
    dis.opmap["LOAD_GLOBAL"]: 1 if sys.version_info >= (3, 11) else 0,
    IMPORT_NAME: 2 if sys.version_info >= (3, 15) else 0,
}

# A .pyc file begins with a magic number, flags, and its source's time and
# size. See PEP 552.
HEADER = struct.Struct("<4sIII")


def read_cached(file: Path, source: bytes) -> bytes:
    """Returns the code in a source's .pyc file, or b"" if it isn't current."""
    with contextlib.suppress(Exception):  # there is none, or it is damaged
        cache = importlib.util.cache_from_source(str(file), optimization="")
        data = Path(cache).read_bytes()
        status = file.stat()

        # The header alone would miss an edit within the same second.
        is_newer = Path(cache).stat().st_mtime_ns > status.st_mtime_ns
        wanted = MAGIC_NUMBER, 0, int(status.st_mtime), len(source)
        if is_newer and HEADER.unpack_from(data) == wanted:
            return data[HEADER.size:]
    return b""


def imports_of_module(source: bytes, cached: bytes, package: str) -> list[str]:
    """Like imports_of, given a source and the result of read_cached."""
    with contextlib.suppress(EOFError, ValueError, TypeError):
        return imports_of(marshal.loads(cached), package)

    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            code = compile(source, "", "exec", dont_inherit=True)
    except (SyntaxError, ValueError):
        return []
    return imports_of(code, package)


def imports_of(code: types.CodeType, package: str) -> list[str]:
    """Returns the names that code imports. Some may not be modules."""
    names = []
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            names += imports_of(constant, package)

    if IMPORT_NAME in code.co_code[::2]:
        names += _own_imports(code, package)
    return names


@functools.lru_cache(maxsize=4096)
def _own_imports(code: types.CodeType, package: str) -> list[str]:
    # The two instructions before IMPORT_NAME load its level and its fromlist.
    steps = _instructions(code)
    names = []
    for (_, level), (_, members), step in zip(steps, steps[1:], steps[2:]):
        opcode, module = step
        if opcode != IMPORT_NAME:
            continue

        with contextlib.suppress(ImportError):
            name = importlib.util.resolve_name("." * level + module, package)
            names.append(name)
            if isinstance(members, tuple):
                names += [f"{name}.{member}" for member in members]
    return names


def globals_in(code: types.CodeType) -> set[str]:
    """Returns the globals that code uses, without those of nested code."""
    steps = _instructions(code)
    return {name for opcode, name in steps if opcode in USE_GLOBAL}


def _instructions(code: types.CodeType) -> list[tuple[int, Any]]:
    """Returns opcodes and the values of their arguments."""
    if sys.version_info[:2] <= NEWEST_KNOWN:
        return _decode(code)

    steps = dis.get_instructions(code)
    return [(s.opcode, s.argval) for s in steps if s.opname != "EXTENDED_ARG"]


def _decode(code: types.CodeType) -> list[tuple[int, Any]]:
    """Replaces dis, which is too slow for a package.

    It looks up only globals, imported modules and constants. Any other
    argument stays a number.
    """
    raw = code.co_code
    steps = []
    high = 0
    for opcode, low in zip(raw[::2], raw[1::2]):
        if opcode == CACHE:
            continue

        value: Any = high | low
        high = 0
        if opcode == dis.EXTENDED_ARG:
            high = value << 8
            continue

        if opcode == LOAD_CONST:
            value = code.co_consts[value]
        elif opcode in FLAG_BITS:
            value = code.co_names[value >> FLAG_BITS[opcode]]
        steps.append((opcode, value))
    return steps
