"""The directory of project=, and its options for the bridge."""

from __future__ import annotations

import glob
import os
from pathlib import Path
from typing import Any, Union

Choice = Union[bool, str, os.PathLike[str], None]


class Project:
    """A directory that travels.

    Attributes:
        top: its real path.
        start: where calls start, unless that is the current directory.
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
        self._typed = os.path.abspath(directory)
        self.start = None if self.name_of(".") else self._typed

    def paths(self) -> list[str]:
        return [self.top, self._typed]

    def name_of(self, path: str | Path) -> str | None:
        """Returns the slash-separated name of a path, or None outside."""
        for resolved in Path(os.path.abspath(path)), Path(path).resolve():
            if resolved.is_relative_to(self.top):
                return resolved.relative_to(self.top).as_posix()
        return None

    def exclude(self, path: str, options: dict[str, Any]) -> None:
        """Leaves out a directory, if it is below the top."""
        name = self.name_of(path)
        if name and name != ".":
            options["exclude"].append("/" + glob.escape(name))

    def adapt(self, variables: dict[str, str]) -> None:
        """Changes the variables from which the bridge describes the project.

        The bridge passes on the directories of PATH that are in the project.
        """
        programs = os.get_exec_path(variables)
        programs = [p for p in programs if not self.name_of(p)]
        variables["PATH"] = os.pathsep.join(programs)

        if self._typed != self.top:
            variables["PWD"] = str(Path(self._typed, self.name_of(".") or ""))


def project_of(choice: Choice) -> Project | None:
    return None if choice is False or choice is None else Project(choice)
