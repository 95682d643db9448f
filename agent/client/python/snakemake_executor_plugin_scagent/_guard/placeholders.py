"""Creates placeholders, so that glob_wildcards on a worker sees all files.

A placeholder stands in for a project file that isn't uploaded. It is a broken
symlink, so a rule that reads it fails.
"""

import os
import re
import tempfile
from pathlib import Path

TARGET = Path(".not-an-input/file")

LISTS_FILES = re.compile(rb"(glob|glob_wildcards|listdir|iterdir|walk)\(")
WORD_SEPARATOR = re.compile(r"""[\s'"<>|&;()=]+""")


def are_needed(snakefiles: list[str]) -> bool:
    texts = (Path(name).read_bytes() for name in snakefiles)
    return any(LISTS_FILES.search(text) for text in texts)


def create(stage: Path, omitted: set[Path]) -> None:
    """Fills stage with placeholders for the working directory's files.

    It skips hidden files and the paths in omitted.
    """

    def visible(parent: str, names: list[str]) -> list[Path]:
        paths = [Path(parent, n) for n in names if not n.startswith(".")]
        return [path for path in paths if path not in omitted]

    for parent, dirs, files in os.walk(".", followlinks=True):
        dirs[:] = [d.name for d in visible(parent, dirs) if not _is_loop(d)]
        (stage / parent).mkdir(exist_ok=True)
        for path in visible(parent, files):
            (stage / path).symlink_to(TARGET)


def make_writable(command: str) -> None:
    """Lets a shell command create files with the names of placeholders.

    Each link is pointed at an unused path in a scratch directory. It stays
    broken, so `cat texts/*` fails instead of silently missing files. Links
    that the command mentions are removed, because cp and mv don't follow them.
    """
    links = [path for path in Path().rglob("*") if path.is_symlink()]
    links = [path for path in links if path.readlink() == TARGET]
    if not links:
        return

    named = {Path(word) for word in WORD_SEPARATOR.split(command)}
    scratch = tempfile.mkdtemp(prefix=".not-an-input-", dir=os.getcwd())
    for number, link in enumerate(links):
        link.unlink()
        if link not in named:
            link.symlink_to(Path(scratch, str(number)))


def _is_loop(directory: Path) -> bool:
    target = directory.resolve()
    return any(p.resolve().is_relative_to(target) for p in directory.parents)
