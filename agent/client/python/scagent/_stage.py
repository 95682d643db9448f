"""Lays out the files of an environment as a tree that the bridge can send.

A symlink that leaves the environment is replaced by a copy of its target.
"""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

from ._layout import Layout
from ._notices import warn

# __pycache__ is omitted because bytecode changes between runs, and .gitignore
# because the -gitignore flag would obey it.
OMITTED_NAMES = "__pycache__", ".gitignore"

# The bridge reads large files where they are, so they never need a copy.
# Smaller files are uploaded together, as one tree. After a change, all of it
# is sent again if there is no local agent, or if the network is very fast.
MIN_DIRECT_BYTES = 1 << 20
MAX_DIRECT_FILES = 500

# With fixed times, an unchanged environment gives a tree with the same hash.
FIXED_TIMES = 1_000_000_000, 1_000_000_000

LIBRARY = re.compile(r"\.so(\.\d+)*$")


class Stage:
    """A directory of hard links or copies. No symlink points outside it.

    Attributes:
        direct: maps places to the paths of large files that are uploaded from
            where they are, and so aren't in the directory.
        libraries: the paths of the shared libraries.
    """

    def __init__(self, directory: str, layout: Layout) -> None:
        self.dir = directory
        self.direct: dict[str, str] = {}
        self.libraries: list[str] = []
        self.size_bytes = 0

        self._layout = layout
        self._followed: dict[str, str] = {}
        self._unreadable: list[str] = []

        for path, place in layout.roots.items():
            self._add(path, place)

        if self._unreadable:
            count = len(self._unreadable)
            files = "file" if count == 1 else "files"
            warn(
                f"skipping {count} unreadable {files} in your environment, "
                f"such as {self._unreadable[0]}"
            )

    def write(self, place: str, data: bytes) -> None:
        file = Path(self.dir, place)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)  # it may be a link to the user's file
        file.write_bytes(data)
        file.chmod(0o644)
        os.utime(file, FIXED_TIMES)

    def finish(self) -> None:
        for directory, _, _ in os.walk(self.dir):
            os.chmod(directory, 0o755)
            os.utime(directory, FIXED_TIMES)

    def _add(self, path: str, place: str) -> None:
        if os.path.islink(path):
            self._add_link(path, place)
        elif not os.access(path, os.R_OK):
            self._unreadable.append(path)
        elif os.path.isfile(path):
            self._add_file(path, place)
        elif os.path.isdir(path):
            self._add_directory(path, place)

    def _add_directory(self, path: str, place: str) -> None:
        Path(self.dir, place).mkdir(parents=True, exist_ok=True)
        for name in sorted(os.listdir(path)):
            child = f"{path}/{name}"
            if name not in OMITTED_NAMES and not self._is_skipped(child):
                self._add(child, f"{place}/{name}")

    def _is_skipped(self, path: str) -> bool:
        return path in self._layout.omitted or path in self._layout.roots

    def _add_link(self, path: str, place: str) -> None:
        target = os.path.realpath(path)
        known = self._layout.place_of(target) or self._followed.get(target)
        leads_to_ancestor = Path(target) in Path(path).parents

        if known:
            link = Path(self.dir, place)
            staged = Path(self.dir, known)
            link.symlink_to(os.path.relpath(staged, link.parent))
            os.utime(link, FIXED_TIMES, follow_symlinks=False)
        elif os.path.exists(target) and not leads_to_ancestor:
            self._followed[target] = place
            self._add(target, place)

    def _add_file(self, path: str, place: str) -> None:
        size_bytes = os.path.getsize(path)
        self.size_bytes += size_bytes

        # The sysroot of conda's compilers has a libc that is never loaded.
        if LIBRARY.search(place) and "/sysroot/" not in place:
            self.libraries.append(path)

        can_be_named = len(self.direct) < MAX_DIRECT_FILES and ":" not in place
        if size_bytes >= MIN_DIRECT_BYTES and can_be_named:
            self.direct[place] = path
            return

        try:
            os.link(path, f"{self.dir}/{place}")
        except OSError:  # another file system, or the file of another user
            shutil.copy2(path, f"{self.dir}/{place}")
