"""The command scagent of a wheel, which runs the program in the package.

This module stands beside the package, so the command need not import that.
"""

import os
import signal
import sys


def main() -> None:
    here = os.path.dirname(os.path.abspath(__file__))
    program = os.path.join(here, "scagent", "bin", "scagent")

    if sys.platform == "win32":
        import subprocess

        # Windows has no exec. The program gets ^C too, and handles it.
        signal.signal(signal.SIGINT, lambda *_: None)
        sys.exit(subprocess.call([program + ".exe", *sys.argv[1:]]))

    # Python ignores these signals, and an agent's tasks would inherit that.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
    os.execv(program, [program, *sys.argv[1:]])
