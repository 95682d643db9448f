"""Warnings for the user."""

from __future__ import annotations

import contextlib
import logging
import time
from typing import Any

PROGRESS_SECONDS = 5


def warn(text: str) -> None:
    logging.getLogger("scagent").warning("scagent: %s", text)


class Notices:
    """The warnings of one executor or job. Each topic gets one."""

    def __init__(self) -> None:
        self.shows_progress = False
        self._topics: set[object] = set()
        self._next_progress = 0.0

    def _is_new(self, topic: object) -> bool:
        is_new = topic not in self._topics
        self._topics.add(topic)
        return is_new

    def once(self, topic: str, text: str) -> None:
        if self._is_new(topic):
            warn(text)

    def progress(self, text: str) -> None:
        if self.shows_progress and time.monotonic() >= self._next_progress:
            self._next_progress = time.monotonic() + PROGRESS_SECONDS
            warn(text)

    def read_report(self, report: dict[str, Any], worker: str) -> None:
        """Compares a report of _inventory with this process."""
        if unused := report.get("unused"):
            self.once(
                "interpreter",
                f"calls run in the Python of {worker}, and not in that of the "
                f"setup; add interpreter={unused!r}",
            )

        differences = [
            f"{name} {theirs} (here {ours})"
            for name, theirs in sorted(report.get("versions", {}).items())
            if self._is_new((name, theirs))
            if (ours := _version_here(name)) not in (None, theirs)
        ]
        if differences:
            warn(
                f"{worker} has {', '.join(differences)}, so results may "
                'differ; environment="mine" sends your packages'
            )


def _version_here(name: str) -> str | None:
    import importlib.metadata  # it is slow, and most programs never need it

    with contextlib.suppress(Exception):  # absent, or with damaged metadata
        return importlib.metadata.version(name)
    return None
