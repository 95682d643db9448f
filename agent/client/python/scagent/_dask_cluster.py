"""What the Dask scheduler knows about an executor. It doesn't import Dask."""

from __future__ import annotations

from typing import NamedTuple

from ._project import Project
from ._submitter import Submitter


class Cluster(NamedTuple):
    submitter: Submitter  # the executor itself
    hash_seed: str  # PYTHONHASHSEED for the workers' processes
    inputs: list[str]  # the files that are uploaded for all calls
    project: Project | None
    emptied: list[str]  # the project's directories that are sent empty
    lacks_path: bool  # no worker can mount the project at its path
