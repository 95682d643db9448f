"""The executor that Snakemake's scheduler calls on the submitting host."""

import asyncio
import functools
import os
from typing import Any

from snakemake_interface_common.exceptions import WorkflowError
from snakemake_interface_executor_plugins import settings, utils
from snakemake_interface_executor_plugins.executors import base

from scagent import BrokenPool

from ._command import worker_command
from ._submission import Submission, stop
from ._task import Project, Task, Unsupported, UpdatesOutput

common_settings = settings.CommonSettings(
    non_local_exec=True,
    implies_no_shared_fs=True,
    can_transfer_local_files=True,
    job_deploy_sources=False,
    auto_deploy_default_storage_provider=False,
)


class Executor(base.AbstractExecutor):  # type: ignore[misc]
    """Submits jobs, and reports each one as soon as it ends.

    It doesn't extend RemoteExecutor, which would poll every 10 s.
    """

    def __init__(self, workflow: Any, logger: Any) -> None:
        super().__init__(workflow, logger)
        if workflow.remote_execution_settings.immediate_submit:
            raise WorkflowError(
                "scagent: --immediate-submit isn't supported, because "
                "Snakemake must wait for each job's files. Run without it."
            )

        self._project = _project_of(workflow)
        self._is_stopping = False

        # Only the scheduler's thread uses this.
        self._submissions: dict[object, Submission] = {}

    def run_job(self, job: Any) -> None:
        info = base.SubmittedJobInfo(job)
        try:
            task = Task(job, self._project)
        except UpdatesOutput as error:
            raise WorkflowError(f"scagent: {error}") from None
        except Unsupported as error:
            self.logger.error(f"scagent: {error}")
            self.report_job_error(info)
            return

        # Remove old outputs first, or the results would be merged into an old
        # output directory.
        asyncio.run(job.check_protected_output())
        asyncio.run(job.remove_existing_output())
        job.register()

        keep_incomplete = self.workflow.execution_settings.keep_incomplete
        try:
            submission = Submission(task, self._command(job), keep_incomplete)
        except (BrokenPool, OSError) as error:
            raise WorkflowError(f"scagent: {error}") from None

        self.report_job_submission(info)
        submission.watch(functools.partial(self._report_end, info))
        self._submissions[job] = submission

    def handle_job_success(self, job: Any) -> None:
        del self._submissions[job]

        # Snakemake has touched and write-protected the outputs only on the
        # worker, whose clock may differ.
        for file in filter(os.path.exists, job.output):
            file.touch()
        self.dag.handle_protected(job)

    def handle_job_error(self, job: Any) -> None:
        self._submissions.pop(job, None)

    def cancel(self) -> None:
        self._is_stopping = True
        stop(self._submissions.values())

    def shutdown(self) -> None:
        self.cancel()

    def _command(self, job: Any) -> list[str]:
        factory = self.workflow.spawned_job_args_factory
        return worker_command(
            job,
            snakefile=self.workflow.main_snakefile,
            targets=utils.encode_target_jobs_cli_args(job.get_target_spec()),
            general_options=factory.general_args(common_settings),
            precommand=self.workflow.remote_execution_settings.precommand,
        )

    def _report_end(self, info: Any, status: int) -> None:
        if self._is_stopping:
            return

        if status == 0:
            self.report_job_success(info)
        else:
            message = f"scagent submit exited with status {status}"
            self.report_job_error(info, message)


def _project_of(workflow: Any) -> Project:
    # In Snakemake 8, spawned_job_args_factory omits the Snakefile's envvars.
    envvars = {name: os.environ[name] for name in workflow.envvars}
    envvars.update(workflow.spawned_job_args_factory.envvars())

    snakefiles = [str(file) for file in workflow.included]
    return Project(
        snakefiles=list(filter(os.path.isfile, snakefiles)),  # others are URLs
        configfiles=[str(file) for file in workflow.configfiles],
        envvars=envvars,
    )
