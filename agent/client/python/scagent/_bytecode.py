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

IMPORT_NAME = dis.opmap["IMPORT_NAME"]
LOAD_CONST = dis.opmap["LOAD_CONST"]
LOAD_GLOBAL = dis.opmap["LOAD_GLOBAL"]
CHANGE_GLOBAL = dis.opmap["STORE_GLOBAL"], dis.opmap["DELETE_GLOBAL"]
CACHE = dis.opmap.get("CACHE")
LOAD_SMALL_INT = dis.opmap.get("LOAD_SMALL_INT")  # from Python 3.14 on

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
    for level, members, (opcode, number) in zip(steps, steps[1:], steps[2:]):
        if opcode != IMPORT_NAME:
            continue

        depth = level[1]
        if level[0] != LOAD_SMALL_INT:
            depth = code.co_consts[depth]
        fromlist = members[0] == LOAD_CONST and code.co_consts[members[1]]

        with contextlib.suppress(ImportError):
            relative = "." * depth + code.co_names[number]
            name = importlib.util.resolve_name(relative, package)
            names.append(name)
            names += [f"{name}.{member}" for member in fromlist or ()]
    return names


def globals_in(code: types.CodeType) -> set[str]:
    """Returns the globals that code uses, without those of nested code."""
    # From Python 3.11 on, the lowest bit of LOAD_GLOBAL's argument is a flag.
    shift = int(sys.version_info >= (3, 11))

    names = set()
    for opcode, number in _instructions(code):
        if opcode == LOAD_GLOBAL:
            names.add(code.co_names[number >> shift])
        elif opcode in CHANGE_GLOBAL:
            names.add(code.co_names[number])
    return names


def _instructions(code: types.CodeType) -> list[tuple[int, int]]:
    """Returns opcodes and their arguments. dis is too slow for a package."""
    raw = code.co_code
    steps = []
    high = 0
    for opcode, low in zip(raw[::2], raw[1::2]):
        if opcode == dis.EXTENDED_ARG:
            high = (high | low) << 8
        elif opcode != CACHE:
            steps.append((opcode, high | low))
            high = 0
    return steps
