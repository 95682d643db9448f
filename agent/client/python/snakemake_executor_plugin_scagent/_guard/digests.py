"""Checks that a job is the same on the worker as on the submitting host.

The worker evaluates the Snakefile again, with only a part of the project. If
that gave the job different inputs or params, it could succeed with a wrong
result.
"""

from __future__ import annotations

import ast
import hashlib
import os
import re
from collections.abc import Mapping
from typing import Any

VARIABLES = {
    "inputs": "SNAKEMAKE_INPUTS_DIGEST",
    "params": "SNAKEMAKE_PARAMS_DIGEST",
}

OBJECT_ADDRESS = re.compile(r" at 0x[0-9a-f]+>")
SOURCE_CACHE = re.compile(r"/[^']*?/(snakemake-)?runtime-cache/[^/]+")


def variables_of(job: Any) -> dict[str, str]:
    """Returns variables with the hashes of a job's inputs and params."""
    return {
        VARIABLES["inputs"]: _digest([str(name) for name in job.input]),
        VARIABLES["params"]: _digest(list(job.params)),
    }


def changed_part(job: Any, submitted: Mapping[str, str]) -> str | None:
    """Returns "inputs" or "params" if its hash differs, or else None."""
    own = variables_of(job)
    for part, name in VARIABLES.items():
        if own[name] != submitted[name]:
            return part
    return None


def _digest(value: object) -> str:
    """Hashes a repr, without the parts that differ between any two runs."""
    text = SOURCE_CACHE.sub("", repr(value))
    text = text.replace(os.getcwd(), ".")
    text = OBJECT_ADDRESS.sub(">", text)
    return hashlib.sha256(_sort_sets(text).encode()).hexdigest()


def _sort_sets(text: str) -> str:
    try:
        tree = ast.parse(text)
    except SyntaxError:
        return text

    for node in ast.walk(tree):
        if isinstance(node, ast.Set):
            node.elts.sort(key=ast.dump)
    return ast.unparse(tree)
