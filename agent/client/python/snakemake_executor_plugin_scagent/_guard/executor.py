"""Snakemake's local executor, with a check before the job."""

import os
from typing import Any

from snakemake.executors import local
from snakemake_interface_common.exceptions import WorkflowError

from . import digests, placeholders

common_settings = local.common_settings


class Executor(local.Executor):  # type: ignore[misc]
    def run_job(self, job: Any) -> None:
        part = digests.changed_part(job, os.environ)
        if part:
            raise WorkflowError(
                f"scagent: rule {job.name} has different {part} on the "
                "worker. Declare the files and envvars that they depend on, "
                "sort any lists of files, or add the rule to localrules."
            )

        # The submitting host retries, with the resources of the next attempt.
        job.rule.restart_times = 0

        placeholders.make_writable(job.shellcmd or "")
        super().run_job(job)
