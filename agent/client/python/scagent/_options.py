"""Converts keyword options to bridge flags and fields of call messages."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterable, Mapping
from typing import Any, Union

from ._bridge import Message

Paths = Union[str, os.PathLike[str], Iterable[Union[str, os.PathLike[str]]]]
Pairs = Union[Mapping[str, object], Iterable[str], None]

# Numerical libraries start a thread for each core, unless these say otherwise.
THREAD_VARIABLES = (
    "BLIS_NUM_THREADS",
    "MKL_NUM_THREADS",
    "NUMBA_NUM_THREADS",
    "NUMEXPR_NUM_THREADS",
    "OMP_NUM_THREADS",
    "OPENBLAS_NUM_THREADS",
    "VECLIB_MAXIMUM_THREADS",
)


def check_count(name: str, count: object) -> None:
    if count is not None and not isinstance(count, int):
        raise TypeError(f"{name} must be an integer")
    if count is not None and count < 1:
        raise ValueError(f"{name} must be >= 1")


def check_limits(
    slots: int | None, timeout: float | None, retry: int | None
) -> None:
    check_count("slots", slots)
    if timeout is not None and timeout <= 0:
        raise ValueError("timeout must be greater than 0")
    if retry is not None and retry < 0:
        raise ValueError("retry must not be negative")


def thread_limit(threads: int | None) -> Message:
    """Returns the message fields that limit numerical libraries' threads."""
    if threads is None:
        return {}
    return {"env": dict.fromkeys(THREAD_VARIABLES, str(threads))}


def call_options(
    need: Pairs, slots: int | None, timeout: float | None, retry: int | None
) -> Message:
    """Returns the message fields for a call with its own options."""
    check_limits(slots, timeout, retry)
    options = {
        "need": None if need is None else ",".join(words_of(need)),
        "slots": slots,
        "timeout_ns": timeout and max(1, int(min(timeout, 1e9) * 1e9)),
        "retry": retry and int(retry),
    }

    given = {name: v for name, v in options.items() if v is not None}
    return {"options": given, **thread_limit(slots)} if given else {}


def words_of(value: Any) -> list[str]:
    if isinstance(value, Mapping):
        return [f"{key}={item}" for key, item in value.items()]
    if isinstance(value, Iterable) and not isinstance(value, str):
        return [os.fspath(item) for item in value]
    return [str(value)]


def flags_of(options: Mapping[str, Any]) -> list[str]:
    flags = []
    for name, value in options.items():
        if value is True:
            flags.append(f"-{name}")
        elif value:
            flags += [f"-{name}={word}" for word in words_of(value)]
    return flags


def split_flags(flags: Iterable[object]) -> list[str]:
    return shlex.split(flags) if isinstance(flags, str) else [*map(str, flags)]


def values_of(flags: list[str], *names: str) -> list[str]:
    """Returns the values of all flags with one of the names."""
    values = []
    for word, following in zip(flags, [*flags[1:], ""]):
        name, has_value, value = word.lstrip("-").partition("=")
        if word.startswith("-") and name in names:
            values.append(value if has_value else following)
    return values
