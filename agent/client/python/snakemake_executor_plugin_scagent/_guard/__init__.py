"""The executor plugin on the worker, which checks a job and then runs it.

It is uploaded with each task, without its parent package, so it must not
import the parent.
"""

import importlib
from typing import Any


def __getattr__(name: str) -> Any:
    """Imports Snakemake late, so that the other modules work without it."""
    if name not in ("Executor", "common_settings"):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(".executor", __name__), name)
