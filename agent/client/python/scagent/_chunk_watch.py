"""Detects that a call in a chunk has changed files.

Only the agent can restore the files, so the chunk must end after such a call.

On Linux, the kernel reports changes with a signal (dnotify), so a call that
writes nothing costs nothing. Unlike inotify, dnotify uses no resource with a
low per-user limit. Other systems compare directory listings. A directory's
modification time isn't enough, as it advances only every few milliseconds.

Writes inside the Python installation and site-packages go unnoticed until the
chunk ends.
"""

from __future__ import annotations

import contextlib
import os
import signal
import sys
import time
from collections.abc import Iterator
from typing import Callable, NamedTuple

# With more directories or entries than this, nothing is watched. A chunk then
# ends after its first call, and the map goes back to using groups.
MAX_DIRECTORIES = 128
MAX_ENTRIES = 10_000

CHDIR_SAMPLES = 16

_changes: list[object] = []  # the changes seen since the current chunk began


class Watch(NamedTuple):
    has_changed: Callable[[], object]
    current_directory: int | str  # the initial one, to restore with os.chdir

    # A call shorter than this can't have made a system call that changes
    # anything, so it needs no check.
    harmless_seconds: float


class _TooLarge(Exception):
    pass


@contextlib.contextmanager
def watch_files() -> Iterator[Watch]:
    _changes.clear()
    with contextlib.ExitStack() as stack:
        try:
            watch = _start(stack)
        except (OSError, _TooLarge):
            watch = Watch(lambda: True, os.curdir, 0)
        yield watch


def _start(stack: contextlib.ExitStack) -> Watch:
    directories = _directories()

    current: int | str = os.getcwd()
    if os.chdir in os.supports_fd:
        current = _open(os.curdir, stack)

    harmless_seconds = _fastest_chdir(current) / 2
    if _notify_of_changes(directories, stack):
        return Watch(_has_changes, current, harmless_seconds)

    before = _listing(directories)

    def has_changed() -> bool:
        return _has_changes() or _listing(directories) != before

    return Watch(has_changed, current, harmless_seconds)


def _has_changes() -> bool:
    """Reports whether the signal handler or a fork has recorded a change.

    This is a function because Python runs pending signal handlers when it
    enters one.
    """
    return bool(_changes)


def _fastest_chdir(current: int | str) -> float:
    """Returns the time of the fastest of several os.chdir calls, in seconds.

    That is the cheapest change that a call could make.
    """
    durations = []
    for _ in range(CHDIR_SAMPLES):
        start = time.perf_counter()
        os.chdir(current)
        durations.append(time.perf_counter() - start)
    return min(durations)


def _open(directory: str, stack: contextlib.ExitStack) -> int:
    descriptor = os.open(directory, os.O_RDONLY)
    stack.callback(os.close, descriptor)
    return descriptor


def _directories() -> list[str]:
    """Returns the work directory, TMPDIR and the directories below them.

    It doesn't descend into this Python's installation or site-packages, which
    a setup may have put there.
    """
    work = os.environ["SCAGENT_WORKDIR"]
    found = list({work, os.environ.get("TMPDIR", work)})
    entries = 0

    for directory in found:  # found grows during the loop
        if _is_installation(directory):
            continue

        with os.scandir(directory) as listing:
            for entry in listing:
                entries += 1
                is_directory = entry.is_dir(follow_symlinks=False)
                if is_directory and entry.path not in found:
                    found.append(entry.path)

                if len(found) > MAX_DIRECTORIES or entries > MAX_ENTRIES:
                    raise _TooLarge
    return found


def _is_installation(directory: str) -> bool:
    if directory == os.environ["SCAGENT_WORKDIR"]:
        return False

    is_python = directory in (sys.prefix, sys.base_prefix)
    return is_python or os.path.basename(directory) == "site-packages"


def _notify_of_changes(
    directories: list[str], stack: contextlib.ExitStack
) -> bool:
    """Asks the kernel to signal changes, and reports whether that worked.

    The signal handler appends to _changes.
    """
    if sys.platform != "linux":
        return False

    import fcntl

    # A process without a terminal has no other use for SIGWINCH, and by
    # default ignores one that is delivered late.
    number = signal.SIGWINCH
    is_blocked = number in signal.pthread_sigmask(signal.SIG_BLOCK, [])
    if is_blocked or signal.getsignal(number) != signal.SIG_DFL:
        return False

    signal.signal(number, lambda *_: _changes.append(number))
    stack.callback(signal.signal, number, signal.SIG_DFL)
    signal.siginterrupt(number, False)

    events = fcntl.DN_CREATE | fcntl.DN_DELETE | fcntl.DN_RENAME
    events |= fcntl.DN_MODIFY | fcntl.DN_ATTRIB
    try:
        for directory in directories:
            descriptor = _open(directory, stack)
            fcntl.fcntl(descriptor, fcntl.F_SETSIG, number)
            fcntl.fcntl(descriptor, fcntl.F_NOTIFY, events)
    except OSError:  # a kernel or a sandbox without dnotify
        return False
    return True


def _listing(directories: list[str]) -> object:
    """Returns a snapshot of the files' metadata, or None after an error."""
    stamps = {}
    try:
        for directory in directories:
            for name in os.listdir(directory):
                s = os.lstat(os.path.join(directory, name))
                stamps[directory, name] = s.st_size, s.st_mode, s.st_mtime_ns
    except OSError:
        return None
    return stamps


# If a call forks and the child returns from it too, the child must not go on
# to run the rest of the chunk.
if sys.platform != "win32":
    os.register_at_fork(after_in_child=lambda: _changes.append("fork"))
