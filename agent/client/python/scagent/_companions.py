"""Finds the data files to send with packages, for environment="mine"."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

from ._notices import warn

# The limit on one package's data files, which every process gets a copy of.
# The smallest files are chosen first, and a warning reports the rest.
MAX_DATA_BYTES = 64 << 20


class Companions:
    """Decides which files to send along with the caller's own modules.

    Args:
        editable: the real paths of the packages with an editable install.
        installed: the real paths of the environment's directories, which are
            uploaded anyway.
    """

    def __init__(self, editable: set[Path], installed: set[Path]) -> None:
        self._editable = editable
        self._installed = installed

    def is_installed(self, file: str) -> bool:
        return not self._installed.isdisjoint(Path(file).resolve().parents)

    def data_of(self, package: Path, is_compiled: bool) -> list[Path]:
        """Returns the files to send with a package, other than sources.

        Only editable packages and those with compiled code get any.
        """
        if package.resolve() not in self._editable and not is_compiled:
            return []

        files = sorted(_data_in(package), key=os.path.getsize)
        total = 0
        for count, file in enumerate(files):
            total += file.stat().st_size
            if total > MAX_DATA_BYTES:
                warn(
                    f"the package {package.name} has too much data, so "
                    f"{file.name} and larger files aren't uploaded"
                    "; hint: to upload them, pass inputs= or project=True"
                )
                return files[:count]
        return files


def _data_in(package: Path) -> Iterator[Path]:
    for directory, children, names in os.walk(package):
        children[:] = filter(_is_data, children)
        files = (Path(directory, name) for name in names if _is_data(name))
        yield from filter(Path.is_file, files)


def _is_data(name: str) -> bool:
    """Rejects sources, bytecode and hidden files (.env may hold secrets)."""
    is_code = name == "__pycache__" or name.endswith(".py")
    return not is_code and not name.startswith(".")
