"""Runs the `scagent submit` of one task."""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Collection
from pathlib import Path
from typing import Callable

from scagent._bridge import find_program

from ._task import Task

# How long stop waits before it sends SIGINT. After Ctrl-C, the terminal has
# already signalled the submit commands, and a second signal kills a task.
INTERRUPT_DELAY_SECONDS = 2


class Submission:
    """A running `scagent submit`. It prints to Snakemake's own streams."""

    def __init__(
        self, task: Task, command: list[str], keep_incomplete: bool
    ) -> None:
        # A failed task's outputs are downloaded as NAME.failed, and removed
        # later. Spare any that exist already, as they may be the user's own.
        failed = {Path(f"{path}.failed") for path in task.outputs}
        new = {path for path in failed if not path.exists()}
        self._unwanted = set() if keep_incomplete else new - set(task.logs)

        # The leading dot keeps this directory from getting placeholders if
        # TMPDIR is inside the project.
        self._stage = tempfile.TemporaryDirectory(prefix=".scagent-")
        task.stage(Path(self._stage.name))

        flags = [*task.flags, f"-in={self._stage.name}:."]
        self._process = subprocess.Popen(
            [find_program(), "submit", *flags, "--", *command],
            stdin=subprocess.DEVNULL,
            env={**os.environ, **task.project.envvars},
        )
        self._ended = threading.Event()

    def watch(self, on_end: Callable[[int], None]) -> None:
        """Calls on_end with the exit status, from another thread."""
        threading.Thread(target=self._finish, args=[on_end]).start()

    def wait(self, seconds: float | None = None) -> bool:
        """Waits for a watched command. Returns False on a timeout."""
        return self._ended.wait(seconds)

    def interrupt(self) -> None:
        self._process.send_signal(signal.SIGINT)

    def _finish(self, on_end: Callable[[int], None]) -> None:
        status = self._process.wait()
        try:
            self._stage.cleanup()
            if status != 0:
                self._remove_incomplete_outputs()
        finally:
            self._ended.set()
            on_end(status)

    def _remove_incomplete_outputs(self) -> None:
        for path in filter(Path.is_file, self._unwanted):
            path.unlink()


def stop(submissions: Collection[Submission]) -> None:
    """Stops the tasks on their workers, and waits for them."""
    deadline = time.monotonic() + INTERRUPT_DELAY_SECONDS
    for submission in submissions:
        if not submission.wait(deadline - time.monotonic()):
            submission.interrupt()

    for submission in submissions:
        submission.wait()
