"""The plugin behind `snakemake --executor scagent`. It needs no shared disk.

_executor receives Snakemake's jobs. _task turns each job into the flags of a
`scagent submit` command, and _submission runs that command. On the worker, the
command line from _command starts Snakemake again, with _guard as its executor.
"""

import importlib
from typing import Any


def __getattr__(name: str) -> Any:
    """Imports Snakemake late, so that the other modules work without it."""
    if name not in ("Executor", "common_settings"):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module("._executor", __name__), name)
