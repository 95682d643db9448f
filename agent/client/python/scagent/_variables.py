"""Chooses the environment variables to send with calls.

These are the variables that the script has set. The scagent binary chooses
among those that the script has inherited.
"""

from __future__ import annotations

import contextlib
import fnmatch
import functools
import os
import re
import sys
import tempfile
from collections.abc import Container, Iterable

from ._notices import inform, warn

# These variables describe a host or select its devices, so they aren't sent.
OF_HOST = re.compile(
    r"PATH|HOME|USERPROFILE|TMPDIR|TMP|TEMP|PWD|OLDPWD|SCAGENT_.*"
    r"|.*_VISIBLE_(DEVICES|CORES|CHIPS|MODULES)|CUDA_DEVICE_ORDER"
    r"|GPU_DEVICE_ORDINAL|ZE_AFFINITY_MASK|ONEAPI_DEVICE_SELECTOR"
)

# Python, notebooks and libraries set these for themselves.
OF_LIBRARIES = re.compile(
    r"_.*|LC_CTYPE|LINES|COLUMNS|TERM|(GIT_)?PAGER|CLICOLOR(_FORCE)?"
    r"|FORCE_COLOR|PYDEVD_.*|PYTEST_.*|KMP_(DUPLICATE_LIB_OK|INIT_AT_FORK)"
)
VALUE_OF_LIBRARY = re.compile(r"^module://|[/\\](site|dist)-packages\b")

# Libraries such as PyTorch and Matplotlib create a directory for their cache
# in the temporary directory, and record its path. A call may run as another
# user, who can't write there.
CACHE_OF_LIBRARY = re.compile(
    r"(TORCH\w*|TRITON|NUMBA|CUDA|CUPY|JAX|TFHUB|KERAS|OUTLINES|TIKTOKEN)"
    r"_(\w+_)?(CACHE|CACHE_DIR|CACHE_PATH|EXTENSIONS_DIR)|MPLCONFIGDIR"
)

OF_CREDENTIAL = re.compile(
    r"[._](pass(word|wd|phrase)?|pw|secret|token|(api|secret|access)_?key)$",
    re.IGNORECASE,
)

# A shorter value may occur in ordinary data by chance.
MIN_SEARCHED_LENGTH = 6

FORMER = "_SCAGENT_WAS_"

_AT_IMPORT = dict(os.environ)


class Variables:
    """Chooses the environment variables for an executor's calls. Thread-safe.

    Args:
        given: the names that the executor's options already set.
        inherited: the variables that calls get anyway, as with local=True.
    """

    def __init__(
        self, given: Container[str], inherited: dict[str, str]
    ) -> None:
        self._given = given
        self._inherited = inherited
        self._reported: set[str] = set()
        self._last: tuple[object, dict[str, str]] = None, {}

    def for_project(self) -> dict[str, str]:
        """Returns the variables to send, and tells the user of new ones."""
        variables = self._of_script()
        self._report(variables)
        return variables

    def _report(self, passed: Iterable[str]) -> None:
        if names := self._take_unreported(passed):
            inform(f"note: passing environment variables to calls: {names}")

    def warn_of_missing(self, named: Container[str]) -> None:
        """Warns about variables that the code mentions but calls won't get."""
        missing = [
            name
            for name, value in self._of_script().items()
            if name in named and self._inherited.get(name) != value
        ]
        if names := self._take_unreported(missing):
            warn(
                f"your script set {names} in os.environ, which calls won't see"
                "; hint: pass env= or project=True"
            )

    def _take_unreported(self, names: Iterable[str]) -> str:
        new = set(names) - self._reported
        self._reported |= new
        return ", ".join(sorted(new))

    def _of_script(self) -> dict[str, str]:
        # Use the raw dict, which compares faster than os.environ.
        raw = getattr(os.environ, "_data", os.environ)
        if raw != self._last[0]:
            self._last = dict(raw), self._find()
        return self._last[1]

    def _find(self) -> dict[str, str]:
        return {
            name: value
            for name, value in os.environ.copy().items()
            if _at_start().get(name) != value
            if name not in self._given and _may_travel(name, value)
        }


def names_set_by(values: Iterable[str]) -> set[str]:
    """Returns the names of the variables that these -env values set.

    A value is NAME=VALUE, a name or a pattern.
    """
    names = set()
    for value in values:
        name, has_value, _ = value.partition("=")
        names.add(name)
        if not has_value:
            names.update(fnmatch.filter(os.environ, name.replace("[^", "[!")))
    return names


def former_variables() -> dict[str, str]:
    """Returns the inherited variables that the script has changed or removed.

    Each name gets a prefix, with which the binary classifies the variable but
    never sends it.
    """
    return {
        FORMER + name: value
        for name, value in _at_start().items()
        if name.isidentifier() and os.environ.get(name) != value
    }


def withheld_values(
    names: list[str], given: list[str], of_script: bool
) -> dict[str, bytes]:
    """Returns the inherited values of names that these -env values don't send.

    of_script adds the variables that the script has created. Values that are
    too short to search for are left out.
    """
    variables = {**os.environ, **_at_start()} if of_script else _at_start()
    copied = names_set_by(word for word in given if "=" not in word)
    literals = {word.partition("=")[2] for word in given}
    return {
        name: os.fsencode(_password_in(value))
        for name, value in variables.items()
        if name in names or FORMER + name in names
        if name not in copied and value not in literals
        if len(value) >= MIN_SEARCHED_LENGTH
    }


def _password_in(value: str) -> str:
    """Returns the password if value is a URL with one, or else value."""
    found = re.search(rf"://[^/:@]*:([^/@]{{{MIN_SEARCHED_LENGTH},}})@", value)
    return found[1] if found else value


def check_name(name: str, value: object) -> None:
    """Raises ValueError for a text in an attribute such as api_key."""
    if isinstance(value, str) and OF_CREDENTIAL.search(name):
        # A tokenizer has values such as "<unknown>".
        if len(value) >= MIN_SEARCHED_LENGTH and value[0] not in "<[":
            raise ValueError("its name looks like that of a credential")


def _may_travel(name: str, value: str) -> bool:
    if not name.isascii() or not name.isidentifier():  # tasks reject these
        return False
    if value.encode(errors="ignore").decode() != value:  # it is not UTF-8
        return False
    if OF_HOST.fullmatch(name) or OF_LIBRARIES.fullmatch(name):
        return False
    if CACHE_OF_LIBRARY.fullmatch(name) and _is_temporary(value):
        return False
    return not VALUE_OF_LIBRARY.search(value)


def _is_temporary(path: str) -> bool:
    """Reports whether a path is in this process's temporary directory.

    The files of a project that happens to lie there don't count.
    """
    if not os.path.isabs(path):
        return False

    with contextlib.suppress(OSError):  # there is no usable directory
        top = os.path.realpath(tempfile.gettempdir())
        here, path = os.path.realpath("."), os.path.realpath(path)
        is_in_project = _is_below(here, top) and _is_below(path, here)
        return _is_below(path, top) and not is_in_project
    return False


def _is_below(path: str, directory: str) -> bool:
    return path != directory and path.startswith(os.path.join(directory, ""))


@functools.cache
def _at_start() -> dict[str, str]:
    """Returns the variables with which this process was started."""
    entries = []
    with contextlib.suppress(Exception):
        is_mac = sys.platform == "darwin"
        entries = _entries_on_mac() if is_mac else _entries_on_linux()

    # setproctitle overwrites the initial environment. If that has happened,
    # use the copy made when this module was imported.
    if not entries or not all(b"=" in entry for entry in entries):
        return _AT_IMPORT

    pairs = [os.fsdecode(entry).partition("=") for entry in entries]
    return {name: value for name, _, value in reversed(pairs)}


def _entries_on_linux() -> list[bytes]:
    with open("/proc/self/environ", "rb") as file:
        return file.read().split(b"\0")[:-1]


def _entries_on_mac() -> list[bytes]:
    import ctypes

    name = (ctypes.c_int * 3)(1, 49, os.getpid())  # CTL_KERN, KERN_PROCARGS2
    data = ctypes.create_string_buffer(os.sysconf("SC_ARG_MAX"))
    size = ctypes.c_size_t(len(data))

    sysctl = ctypes.CDLL(None).sysctl
    if sysctl(name, 3, data, ctypes.byref(size), None, ctypes.c_size_t(0)):
        return []
    return entries_after_arguments(data.raw)


def entries_after_arguments(data: bytes) -> list[bytes]:
    """Returns the environment entries in the data from KERN_PROCARGS2.

    The data consists of argc, the program's path padded with NULs, the
    arguments and the environment.
    """
    count = int.from_bytes(data[:4], sys.byteorder)
    arguments = data[4:].partition(b"\0")[2].lstrip(b"\0")
    variables = arguments.split(b"\0", count)[-1]
    return variables.partition(b"\0\0")[0].split(b"\0")
