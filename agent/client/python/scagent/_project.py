"""The directory of project=, and its options for the bridge."""

from __future__ import annotations

import glob
import os
from pathlib import Path
from typing import Any, Union

Choice = Union[bool, str, os.PathLike[str], None]


class Project:
    """The directory that project= copies to workers.

    Attributes:
        top: its real path.
        root: the value for -project-root, where "." has its own meaning.
        start: the directory in which calls start. It is None if the current
            directory is inside the project, and calls then start there.
    """

    def __init__(self, choice: Choice) -> None:
        directory = "." if choice is True else choice
        if not isinstance(directory, (str, os.PathLike)):
            raise TypeError(
                f"project must be True or a directory, not {choice!r}"
            )
        if not os.path.isdir(directory):
            raise ValueError(f"project must be a directory, not {choice!r}")

        self.top = os.path.realpath(directory)
        self.root = "." if choice in (".", "./", Path()) else self.top
        self._typed = os.path.abspath(directory)
        self.start = None if self.name_of(".") else self._typed

    def paths(self) -> list[str]:
        return [self.top, self._typed]

    def name_of(self, path: str | Path) -> str | None:
        """Returns path relative to the project, with slashes.

        Returns None if path is outside the project.
        """
        for resolved in Path(os.path.abspath(path)), Path(path).resolve():
            if resolved.is_relative_to(self.top):
                return resolved.relative_to(self.top).as_posix()
        return None

    def exclude(self, path: str, options: dict[str, Any]) -> None:
        """Excludes a directory from the upload, if it is in the project."""
        name = self.name_of(path)
        if name and name != ".":
            options["exclude"].append("/" + glob.escape(name))

    def adapt(self, variables: dict[str, str]) -> None:
        """Adjusts PATH and PWD in the environment for the bridge.

        The bridge would pass the PATH directories that are inside the project
        on to the calls, so these are removed.
        """
        programs = os.get_exec_path(variables)
        programs = [p for p in programs if not self.name_of(p)]
        variables["PATH"] = os.pathsep.join(programs)

        if self._typed != self.top:
            variables["PWD"] = str(Path(self._typed, self.name_of(".") or ""))


def project_of(choice: Choice) -> Project | None:
    return None if choice is False or choice is None else Project(choice)
