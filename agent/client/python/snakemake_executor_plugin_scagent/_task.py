"""Translates a Snakemake job into the files and flags of `scagent submit`."""

from __future__ import annotations

import glob
import os
import shlex
import shutil
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scagent._options import flags_of

from ._guard import digests, placeholders

# These directories, from the usual workflow layouts, are uploaded with each
# job.
SOURCE_DIRS = ["workflow", "config", "scripts", "schemas"]

# Snakemake looks for plugins here, so workers need not install the guard.
PLUGIN_DIR = ".snakemake/pip-deployments"


class Unsupported(Exception):
    """A job cannot run on a worker without shared files."""


class UpdatesOutput(Unsupported):
    """A job updates an existing output, which can't be done on a worker.

    This must abort the workflow: if the job failed, Snakemake would remove the
    file.
    """


@dataclass
class Project:
    """The parts of a workflow that each job needs."""

    snakefiles: list[str]
    configfiles: list[str]
    envvars: dict[str, str]


class Task:
    """One job's flags and files. The constructor may raise Unsupported."""

    def __init__(self, job: Any, project: Project) -> None:
        _check_supported(job)
        self.project = project

        benchmarks = [job.benchmark] if job.benchmark else []
        self.outputs = _local_paths([*job.output, *benchmarks])
        self.logs = _local_paths(job.log)

        further = _further_flags(job)
        named = _named_inputs(further)
        self._inputs = _files_to_send(job, project) | named

        # Normalize spaces: a wildcard may be empty, and a job name can't end
        # in a space.
        words = " ".join([job.name, *map(str, job.wildcards)]).split()

        options = {
            "name": " ".join(words),
            "relative": True,
            "links": "copy",
            "in": sorted(self._inputs - named),
            "out": _patterns(self.outputs),
            "out-always": _patterns(self.logs),
            # Pass a string, because flags_of would omit the number 0.
            "slots": str(job.threads),
            "need": _needs(job.resources),
            "env": digests.variables_of(job),
            "secret-env": list(project.envvars),
        }
        self.flags = flags_of(options) + further

    def stage(self, directory: Path) -> None:
        """Writes the guard plugin and any placeholders into directory."""
        shutil.copytree(
            Path(__file__).with_name("_guard"),
            directory / PLUGIN_DIR / "snakemake_executor_plugin_scagent_guard",
            ignore=shutil.ignore_patterns("__pycache__"),
        )

        if placeholders.are_needed(self.project.snakefiles):
            real = self._inputs.union(self.outputs, self.logs)
            placeholders.create(directory, omitted=real)


def _check_supported(job: Any) -> None:
    for file in job.output:
        if file.flags.get("update"):
            raise UpdatesOutput(
                f"{file} cannot be updated on a worker. "
                "Add the rule to localrules."
            )

    if job.is_group():
        raise Unsupported(
            "a group or a pipe cannot run on a worker. "
            "Remove the group, or replace pipe() with temp()."
        )


def _in_project(name: str) -> Path:
    path = Path(os.path.normpath(name))
    if path.is_absolute() or ".." in path.parts:
        raise Unsupported(
            f"{name} cannot be copied to or from a worker. Use a relative "
            "path inside the working directory, or add the rule to localrules."
        )
    return path


def _local_paths(files: Iterable[Any]) -> list[Path]:
    """Returns the paths of files, leaving out those of storage plugins.

    The worker transfers those itself.
    """
    return [_in_project(str(file)) for file in files if not file.is_storage]


def _patterns(paths: list[Path]) -> list[str]:
    return [glob.escape(str(path)) for path in paths]


def _files_to_send(job: Any, project: Project) -> set[Path]:
    sources = project.snakefiles + project.configfiles + SOURCE_DIRS
    script = job.rule.script or job.rule.notebook
    if script:
        name = job.format_wildcards(str(script))
        sources.append(os.path.join(str(job.rule.basedir), name))

    existing = filter(os.path.exists, sources)
    paths = {_in_project(os.path.relpath(name)) for name in existing}

    # An input with an absolute path must exist on the worker.
    paths.update(_local_paths(f for f in job.input if not os.path.isabs(f)))

    # Drop paths whose parent directory is sent anyway.
    return {path for path in paths if paths.isdisjoint(path.parents)}


def _needs(resources: Any) -> dict[str, str]:
    needs = {}
    if resources.get("mem_mb"):
        needs["memory"] = f"{resources.get('mem_mb')}MB"
    elif resources.get("mem_mib"):
        needs["memory"] = f"{resources.get('mem_mib')}MiB"

    gpus = resources.get("gpu") or resources.get("nvidia_gpu")
    if gpus:
        needs["gpu"] = str(gpus)
    return needs


def _further_flags(job: Any) -> list[str]:
    for_all = os.environ.get("SCAGENT_SNAKEMAKE_OPTIONS", "")
    line = f"{for_all} {job.resources.get('scagent', '')}"
    try:
        return shlex.split(line)
    except ValueError as error:
        raise Unsupported(
            "cannot parse the flags in SCAGENT_SNAKEMAKE_OPTIONS or the "
            f"rule's scagent resource: {error}"
        ) from None


def _named_inputs(flags: list[str]) -> set[Path]:
    """Returns the files that the user's own flags send."""
    words = [part for flag in flags for part in flag.split("=", 1)]
    patterns = [b for a, b in zip(words, words[1:]) if a == "-in"]
    return {Path(name) for p in patterns for name in glob.glob(p)}
