"""Warnings for the user."""

from __future__ import annotations

import contextlib
import logging
import re
import threading
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager
from typing import Any

from ._errors import TaskError, is_loss

# The pause between two lines of progress doubles, up to the maximum.
PROGRESS_SECONDS = 5
MAX_PROGRESS_SECONDS = 60
QUIET_SECONDS = 2  # a cached environment is ready sooner


def split_hints(text: str, prefix: str = "") -> str:
    """Moves each "; hint: " and "; note: " to a new line, after the prefix.

    It also adds the prefix to hints that are on their own lines already.
    """
    return re.sub(r"(; |\n)(?=hint: |note: )", "\n" + prefix, text)


def inform(text: str) -> None:
    """Logs a message at the level WARNING, which Python shows by default."""
    lines = split_hints(text, "scagent: ")
    logging.getLogger("scagent").warning("scagent: %s", lines)


def warn(text: str) -> None:
    inform(f"warning: {text}")


class Notices:
    """Shows the warnings of one executor or job, at most once per topic."""

    def __init__(self) -> None:
        self.shows_progress = False
        self.reports_losses = False
        self._topics: set[object] = set()
        self._next_progress: float | None = None
        self._pause = PROGRESS_SECONDS
        self._subject = ""

    def _is_new(self, topic: object) -> bool:
        is_new = topic not in self._topics
        self._topics.add(topic)
        return is_new

    def once(self, topic: str, text: str) -> None:
        if self._is_new(topic):
            warn(text)

    def report_loss(self, error: TaskError) -> None:
        """Warns that a call failed unexpectedly, without an exception.

        The program may never read the future, as with Optuna's callbacks.
        """
        if self.reports_losses and is_loss(error):
            place = f" on {error.worker}" if error.worker else ""
            warn(f"a call failed{place}: {error}")

    def report_remake(self, worker: str) -> None:
        if self._is_new(("remake", worker)):
            warn(f"rerunning calls whose results were lost on {worker}")

    def expect_environment(self, size_bytes: int) -> None:
        self.shows_progress = True
        self._subject = f"your environment ({size_bytes / 1e6:.0f} MB): "

    def reading_image(self, image: str | None) -> AbstractContextManager[None]:
        """Returns a context that shows progress while an image is read.

        The first snapshot or download may take minutes.
        """
        if not image:
            return contextlib.nullcontext()

        self.shows_progress = True
        self._subject = f"image {image}: "
        return self.waiting("reading it on this host")

    def progress(self, text: str) -> None:
        if not self.shows_progress:
            return

        now = time.monotonic()
        if self._next_progress is None:
            self._next_progress = now + QUIET_SECONDS
        elif now >= self._next_progress:
            self._next_progress = now + self._pause
            self._pause = min(2 * self._pause, MAX_PROGRESS_SECONDS)
            inform(self._subject + text)

    @contextlib.contextmanager
    def waiting(self, step: str) -> Iterator[None]:
        """Shows the elapsed time of a step that reports no progress itself."""
        start = time.monotonic()
        ended = threading.Event()

        def report() -> None:
            while not ended.wait(1):
                self.progress(f"{step}, {time.monotonic() - start:.0f} s")

        if self.shows_progress:
            threading.Thread(target=report, daemon=True).start()
        try:
            yield
        finally:
            ended.set()

    def read_report(self, report: dict[str, Any], worker: str) -> None:
        """Warns if a worker's Python or packages differ from the caller's.

        The report comes from _inventory.
        """
        if unused := report.get("unused"):
            self.once(
                "interpreter",
                f"calls on {worker} use the host's Python, not the one that "
                "your setup installed"
                f"; hint: to use the setup's, pass interpreter={unused!r}",
            )

        differences = [
            f"{name} {theirs} (you have {ours})"
            for name, theirs in sorted(report.get("versions", {}).items())
            if self._is_new((name, theirs))
            if (ours := _version_here(name)) not in (None, theirs)
        ]
        if differences:
            warn(
                f"results may differ, because {worker} has "
                f"{', '.join(differences)}"
                '; hint: to upload your packages, pass environment="mine"'
            )


def _version_here(name: str) -> str | None:
    import importlib.metadata  # slow to import, and rarely needed

    with contextlib.suppress(Exception):  # not installed, or damaged metadata
        return importlib.metadata.version(name)
    return None
