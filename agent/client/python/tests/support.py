"""Runs the programs of a user, each in a directory of its own."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
from pathlib import Path
from typing import Callable

PACKAGE = Path(__file__).resolve().parent.parent


def until(condition: Callable[[], object]) -> None:
    while not condition():
        time.sleep(0.01)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = Path(directory.name)
        self.dir.chmod(0o777)  # tasks may run as another user

    def write(self, name: str, text: str) -> Path:
        path = self.dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(textwrap.dedent(text))
        return path

    def start(self, script: str) -> subprocess.Popen[str]:
        # PYTHONPATH would reach the workers of a private agent.
        prelude = f"import sys; sys.path.append({str(PACKAGE)!r}); "
        prelude += "import os, time, scagent"
        main = self.write("main.py", prelude + textwrap.dedent(script))

        process = subprocess.Popen(
            [sys.executable, "-B", main],
            cwd=self.dir,
            env={**os.environ, "TMPDIR": str(self.dir)},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.addCleanup(process.kill)
        return process

    def check(self, script: str, want: str = "") -> None:
        """Runs a script as __main__, which must print want and succeed."""
        process = self.start(script)
        output, _ = process.communicate()
        self.assertEqual(process.returncode, 0, output)
        self.assertEqual(output, want)
