"""Finds the hosts that can run the compiled files of an environment."""

from __future__ import annotations

import contextlib
import json
import mmap
import os
import platform
import re
import struct
import subprocess
import sys
from collections.abc import Iterable, Iterator

from ._bridge import find_program
from ._notices import warn

# Maps uname's architecture names to Go's, where they differ.
ARCHITECTURES = {
    "aarch64": "arm64",
    "armv6l": "arm",
    "armv7l": "arm",
    "i386": "386",
    "i686": "386",
    "loongarch64": "loong64",
    "x86_64": "amd64",
}

MAX_NAMED_WORKERS = 10
MEMBERS_TIMEOUT_SECONDS = 20

# The struct formats of the fields used here, by ELF class (32 or 64 bits); see
# elf(5).
HEADER_FORMATS = {1: "=32xI10xHH", 2: "=40xQ10xHH"}
SECTION_FORMATS = {1: "=4xI8xI4xII", 2: "=4xI16xQ8xII"}
SHT_GNU_VERNEED = 0x6FFFFFFE
GLIBC_VERSION = re.compile(rb"GLIBC_2\.(\d+)")

SYSTEM_CHECK = """\
if system=$(uname -sm 2>/dev/null) && [ "$system" != '%(system)s' ]; then
  fail "needs %(system)s, and this host has $system"
fi
"""

GLIBC_CHECK = """\
libc=$(getconf GNU_LIBC_VERSION 2>/dev/null) ||
  libc='another libc, or no getconf; use image="mine" in place of environment='
minor=${libc#glibc 2.}
[ "${minor%%%%.*}" -ge %(minor)d ] 2>/dev/null ||
  fail "needs glibc 2.%(minor)d or later, and this host has $libc"
"""

MUSL_CHECK = """\
ls /lib/ld-musl-* >/dev/null 2>&1 ||
  fail 'needs musl, and this host has another libc'
"""


def _own() -> tuple[str, str]:
    machine = platform.machine()
    return platform.system().lower(), ARCHITECTURES.get(machine, machine)


def _own_query() -> str:
    return 'facts.os == "%s" and facts.arch == "%s"' % _own()


def _both(where: str | None, query: str) -> str:
    return f"({where}) and {query}" if where else query


def restrict(where: str | None) -> str:
    """Limits a query to the system and architecture of this host."""
    return _both(where, _own_query())


def warn_of_other_platforms(where: str | None, pool_flags: list[str]) -> bool:
    """Warns about workers that restrict excludes. Returns True if any."""
    query = _both(where, f"not ({_own_query()})")
    command = [find_program(), "members", "-json", f"-where={query}"]
    command += ["-role=worker", "-status=alive", *pool_flags]

    try:
        listing = subprocess.check_output(
            command, stderr=subprocess.DEVNULL, timeout=MEMBERS_TIMEOUT_SECONDS
        )
        names = sorted(member["name"] for member in json.loads(listing))
    except (OSError, ValueError, subprocess.SubprocessError):
        return False  # the bridge reports a bad query or a missing pool

    if len(names) > MAX_NAMED_WORKERS:
        names[MAX_NAMED_WORKERS:] = [f"{len(names) - MAX_NAMED_WORKERS} more"]
    if names:
        warn(
            f"skipping {', '.join(names)}, because "
            f"your environment needs {'/'.join(_own())}"
        )
    return bool(names)


def system_check() -> str:
    """Returns shell code that runs `fail` on another OS or architecture."""
    system = f"{platform.system()} {platform.machine()}"
    return SYSTEM_CHECK % {"system": system}


def libc_check(binaries: Iterable[str]) -> str:
    """Returns shell code that runs `fail` if the host's libc is unsuitable."""
    needs = [need for need in map(glibc_need, binaries) if need is not None]
    if not needs or platform.system() != "Linux":
        return ""
    if not _has_glibc():
        return MUSL_CHECK
    return GLIBC_CHECK % {"minor": max(needs)}


def _has_glibc() -> bool:
    with contextlib.suppress(OSError, ValueError):
        return bool(os.confstr("CS_GNU_LIBC_VERSION"))
    return False


def glibc_need(path: str) -> int | None:
    """Returns N for the oldest glibc 2.N that can load a file.

    Returns None if it isn't an ELF file for this architecture.
    """
    with contextlib.suppress(OSError, ValueError, LookupError, struct.error):
        with _mapped(path) as data, _mapped(sys.executable) as python:
            if data[:4] == b"\x7fELF" and _target(data) == _target(python):
                return max(_glibc_versions(data), default=0)
    return None


def _mapped(path: str) -> mmap.mmap:
    with open(path, "rb") as file:
        return mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)


def _target(data: mmap.mmap) -> bytes:
    """Returns the class, the byte order and the machine of an ELF file."""
    return data[4:6] + data[18:20]


def _glibc_versions(data: mmap.mmap) -> Iterator[int]:
    start, size, count = struct.unpack_from(HEADER_FORMATS[data[4]], data)
    sections = [
        struct.unpack_from(SECTION_FORMATS[data[4]], data, start + i * size)
        for i in range(count)
    ]

    for kind, offset, link, libraries in sections:
        if kind != SHT_GNU_VERNEED:
            continue

        strings = sections[link][1]
        for name in _version_names(data, offset, libraries):
            data.seek(strings + name)
            if match := GLIBC_VERSION.match(data.read(16)):
                yield int(match[1])


def _version_names(
    data: mmap.mmap, offset: int, libraries: int
) -> Iterator[int]:
    """Yields the string table offsets of the required version names."""
    for _ in range(libraries):
        count, first, following = struct.unpack_from("=2xH4xII", data, offset)
        entry = offset + first
        for _ in range(count):
            name, step = struct.unpack_from("=8xII", data, entry)
            yield name
            entry += step

        if not following:
            return
        offset += following
