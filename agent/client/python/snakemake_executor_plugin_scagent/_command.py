"""Builds the command line that runs Snakemake on the worker."""

from __future__ import annotations

import os
import shlex
from typing import Any

# These options aren't passed on. They would refer to a directory on this host,
# or make the worker compute the number of threads again.
HOST_OPTIONS = {"--directory", "--set-threads"}


def worker_command(
    job: Any,
    snakefile: str,
    targets: list[str],
    general_options: str,
    precommand: str | None,
) -> list[str]:
    threads = max(job.threads, 1)
    command = [
        "snakemake",
        "--mode=remote",
        "--executor=scagent-guard",
        "--workflow-profile=none",  # general_options includes its settings
        "--force-use-threads",
        f"--snakefile={os.path.relpath(snakefile)}",
        f"--allowed-rules={job.name}",
        f"--attempt={job.attempt}",
        f"--cores={threads}",
        f"--set-threads={job.name}={threads}",
        "--target-jobs",
        *targets,
        *_without_host_options(shlex.split(general_options)),
    ]

    if precommand:
        return ["bash", "-c", f'{precommand} && exec "$@"', "bash", *command]
    return command


def _without_host_options(words: list[str]) -> list[str]:
    kept = []
    option = ""
    for word in words:
        if word.startswith("--"):
            option = word
        if option not in HOST_OPTIONS:
            kept.append(word)
    return kept
