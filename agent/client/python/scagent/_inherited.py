"""Gives a worker process the variables that the caller inherited.

They arrive together in one variable, so that the worker's own values can take
precedence. _variables chooses them.
"""

from __future__ import annotations

import json
import os
from typing import Any

# A JSON object with the values by name. A withheld credential has null.
BUNDLE = "_SCAGENT_INHERITED"

_refused: list[str] = []


def install() -> None:
    """Sets the variables, and makes reading a withheld one an error."""
    withheld = set()
    for name, value in json.loads(os.environ.pop(BUNDLE, "{}")).items():
        if value is None:
            withheld.add(name)
        else:
            os.environ.setdefault(name, value)

    if withheld:
        _refuse_reads(withheld)


def _refuse_reads(withheld: set[str]) -> None:
    base: Any = type(os.environ)

    # os.getenv, get() and the operator `in` all use __getitem__.
    class Environ(base):  # type: ignore[misc]
        def __getitem__(self, name: str) -> Any:
            try:
                return base.__getitem__(self, name)
            except KeyError:
                if name not in withheld:
                    raise

            _refused.append(name)
            raise _error(name)

    os.environ.__class__ = Environ


def check_reads() -> None:
    """Raises the error of a refused read again, in case it was caught."""
    if _refused:
        raise _error(_refused[0])


def forget_reads() -> None:
    """Keeps a failed call's reads from failing the next call."""
    _refused.clear()


def _error(name: str) -> RuntimeError:
    return RuntimeError(
        f"{name} isn't sent to workers, because it looks like a credential. "
        f'To send it, pass env=["{name}"]. '
        f'If calls can do without it, pass env={{"{name}": ""}}.'
    )
