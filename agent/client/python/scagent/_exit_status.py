"""Fails a script that ends with an unread loss; see _unread."""

import atexit
import contextlib
import dis
import os
import re
import signal
import sys
import threading
import traceback
import types

from ._interrupts import is_interactive
from ._unread import report_at_exit

TEST_RUNNER = re.compile(r"(^|[/\\ ])(pytest|unittest)(.__main__\.py)?$")


class ExitCheck:
    """Acts when atexit drops it, as exit handlers may still read results."""

    def __init__(self) -> None:
        frame = sys._current_frames().get(threading.main_thread().ident or 0)
        self._script, _ = [*traceback.walk_stack(frame)][-1]  # the outermost
        self._is_test = bool(TEST_RUNNER.search("".join(sys.argv[:1])))
        atexit.register(id, self)

    def __del__(self) -> None:
        if not report_at_exit() or self._is_test or is_interactive():
            return
        if hasattr(sys, "last_value"):  # an uncaught exception
            return

        # Python hides the status of sys.exit from exit handlers. To learn it,
        # let a child finish the shutdown. Windows and Python 3.12 can't fork.
        last = self._script.f_code.co_code[self._script.f_lasti]
        if not dis.opname[last].startswith("RETURN"):
            with contextlib.suppress(AttributeError, OSError, RuntimeError):
                return _finish_in_child()

        # Python exits with 120 if it can't flush stderr. Unlike os._exit, that
        # still closes the files that the script has left open.
        setattr(sys, "stderr", types.SimpleNamespace(write=sys.stderr.write))


def _finish_in_child() -> None:
    if child := os.fork():
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        os._exit(status if status > 0 else 120)

    signal.alarm(60)  # a C library may wait for a thread that the child lacks
