"""Runs the programs of a user, each in a directory of its own."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest
from pathlib import Path
from typing import Callable

from scagent._bridge import find_program

PACKAGE = Path(__file__).resolve().parent.parent
LOSS = re.compile(
    r"scagent: warning: (a call|all pending calls) failed( on \S+)?: .*\n"
    r"(scagent: (hint|note): .*\n)*"
)

# Projects would inherit the machine's other variables, or report them.
KEPT = re.compile(
    r"PATH|HOME|USER|LOGNAME|LANG|VIRTUAL_ENV|(SCAGENT_|PYTHON|XDG_|LD_).*"
)

needs_mounts = unittest.skipIf(
    subprocess.call("unshare -rm true 2>/dev/null", shell=True),
    "workers cannot show the path of a project",
)


def until(condition: Callable[[], object]) -> None:
    while not condition():
        time.sleep(0.01)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = Path(directory.name)
        self.dir.chmod(0o777)  # tasks may run as another user
        self.env = {n: v for n, v in os.environ.items() if KEPT.fullmatch(n)}
        self.env["TMPDIR"] = str(self.dir)
        self.env["XDG_CACHE_HOME"] = str(self.dir / ".cache")
        self.members: list[str] = []
        self.use_own_secret()

    def use_own_secret(self) -> None:
        """Keeps agents and commands from using the user's secret."""
        directory = tempfile.TemporaryDirectory()  # outside of any project
        self.addCleanup(directory.cleanup)
        self.secret = os.path.join(directory.name, "secret")
        self.env["SCAGENT_SECRET_FILE"] = self.secret
        self.scagent("secret", "new")

        # As with a default secret, root's tasks run as nobody.
        Path(self.secret + ".unasked").touch()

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
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.addCleanup(process.kill)
        return process

    def output(self, script: str) -> str:
        """Runs a script as __main__, which must succeed."""
        process = self.start(script)
        output, _ = process.communicate()
        self.assertEqual(process.returncode, 0, output)
        return output

    def check(self, script: str, want: str = "", losses: int = 0) -> None:
        """losses is the number of failures that the logger must report."""
        output, count = LOSS.subn("", self.output(script))
        self.assertEqual((output, count), (want, losses))

    def scagent(self, *args: str) -> str:
        command = [find_program(), *args]
        done = subprocess.run(command, env=self.env, capture_output=True)
        return (done.stdout + done.stderr).decode()

    def agent(self, name: str, *flags: str, path: str = "") -> None:
        """Adds an agent to a pool on loopback. Scripts use the first one."""
        state = self.dir / name
        command = [find_program(), "agent", "-child", "-name", name]
        command += ["-bind", "127.0.0.1:0", "-no-multicast"]
        command += ["-state-dir", str(state), *flags]
        command += [f"-join={addr}" for addr in self.members]

        path = path or os.path.dirname(sys.executable) + ":" + os.defpath
        process = subprocess.Popen(
            command,
            env={
                "HOME": str(state),
                "PATH": path,
                "SCAGENT_SECRET_FILE": self.secret,
            },
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        self.addCleanup(process.communicate)  # the agent ends with its input

        assert process.stdout
        info = json.loads(process.stdout.readline())
        if not self.members:
            self.env["SCAGENT_ADDR"] = info["http"]
            self.env["SCAGENT_TOKEN_FILE"] = info["token_file"]
        self.members.append(info["addr"])

        def takes_tasks() -> bool:
            rows = self.scagent("submit", "-dry-run", "true").splitlines()
            return any(row.split()[:2] == [name, "yes"] for row in rows)

        until(takes_tasks)
