"""Runs the bridge: a `scagent calls` child process that talks to the agent.

Messages in both directions are JSON objects, one per line.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import subprocess
from typing import IO, Any, cast

from ._errors import BrokenPool
from ._notices import split_hints, warn

PROTOCOL = 1

# An older binary neither sends inherited variables nor names the credentials.
MIN_RELEASE = 13

# These errors are fatal even if they carry a call's id: the bridge sends them
# in answer to each unfinished call before it exits.
FATAL_REASONS = frozenset({"no_agent", "too_old", "no_match"})

# Replacements for phrases in the bridge's messages. The bridge mentions
# command-line flags, but a Python user knows only the keyword options.
TERMS = {
    "-inherit-env=false": "inherit_env=False",
    "-project-root: ": "project: ",
    "individual files with -in": "individual files with inputs=",
    "with {#} in the name": "with its argument in the name",
    "use -interpreter or -image": "use environment=, setup= or image=",
    "-join a pool that has workers, or add -local": (
        "join= a pool that has workers, or pass local=True"
    ),
    "only a worker token": "only a worker token (see allow_token_workers=)",
}

# How Python spells the flags that hints mention. Those of agents are left out.
OPTIONS = {
    "-in": "inputs=",
    "-out": "outputs=",
    "-project": "project=True",
    "-project-root": "project=",
    "-host-home": "host_home=True",
    "-setup-in": "setup_inputs=",
    **{f"-{n}": f"{n}=" for n in "env image interpreter need setup".split()},
    **{f"-{n}": f"{n}=" for n in "retry slots timeout where".split()},
}
OTHER_FLAGS = """-always -cache-dir -checkpoint -discard -exclude -gitignore
    -image-exclude -image-in -keep -links -mount -out-always -project-max
    -relative -secret-env -setup-timeout""".split()

# A hint, up to any command that it quotes, and a flag with its value.
HINT = re.compile(r"hint: (?:(?!scagent |note: ).)*")
FLAG = re.compile(
    r"(?<= )(-[a-z-]+)"
    r"(?: (?!-|(?:and|file|for|if|in|instead|need|or|to|when|with)(?!\S))"
    r"('[^']*'|[^\s,;]+))?"
)

Message = dict[str, Any]


def find_program() -> str:
    contained = os.path.join(os.path.dirname(__file__), "bin", "scagent")
    if os.name == "nt":
        contained += ".exe"

    program = (
        os.environ.get("SCAGENT_PROGRAM")
        or shutil.which(contained)
        or shutil.which("scagent")
    )
    if not program:
        raise BrokenPool(
            "Can't find the scagent binary in PATH. "
            "Install it, or set SCAGENT_PROGRAM to its path."
        )
    return program


def _reword(text: str) -> str:
    for term, replacement in TERMS.items():
        text = text.replace(term, replacement)
    text = HINT.sub(lambda h: FLAG.sub(_as_option, h[0]), split_hints(text))
    return text.replace('"] flags=["', '", "')


def _as_option(flag: re.Match[str]) -> str:
    name, value = flag.groups()
    values = [value.strip("'")] if value else []
    if name in OTHER_FLAGS:
        return f"flags={json.dumps([name, *values], ensure_ascii=False)}"
    if name not in OPTIONS:
        return flag[0]
    return OPTIONS[name] + "".join(f'"{word}"' for word in values)


class Bridge:
    """A `scagent calls` process. One thread may send while another receives.

    Args:
        no_match_hint: a hint to add to the error if no worker matches.
    """

    def __init__(
        self,
        flags: list[str],
        env: dict[str, str],
        cwd: str | None = None,
        no_match_hint: str = "",
    ) -> None:
        self._no_match_hint = no_match_hint
        self._program = find_program()
        if cwd:
            found = shutil.which(self._program) or self._program
            self._program = os.path.abspath(found)

        try:
            self._process = subprocess.Popen(
                [self._program, "calls", "-stream", *flags],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                env=env,
                cwd=cwd,
            )
        except OSError as error:
            raise BrokenPool(
                f"Can't start {self._program}: {error.strerror}. "
                "Set SCAGENT_PROGRAM to the path of the scagent binary."
            ) from None

        self._stdin = cast(IO[bytes], self._process.stdin)
        self._stdout = cast(IO[bytes], self._process.stdout)
        try:
            self.ready = self._await_ready()
        except BaseException:
            self.close()
            raise

    def _await_ready(self) -> Message:
        try:
            ready = (self.receive() or {}).get("ready", {})
        except ValueError:
            ready = {}

        is_too_old = ready.get("release", 0) < MIN_RELEASE
        if ready.get("protocol") != PROTOCOL or is_too_old:
            raise BrokenPool(
                f"{self._program} isn't compatible with this package. "
                "Install both from the same scagent release."
            )
        return dict(ready)

    def send(self, messages: list[Message]) -> None:
        lines = "\n".join(map(json.dumps, messages)) + "\n"

        # If the child has ended, receive reports the reason.
        with contextlib.suppress(OSError):
            self._stdin.write(lines.encode())
            self._stdin.flush()

    def receive(self) -> Message | None:
        """Returns the next message, or None after the child has ended."""
        while (line := self._stdout.readline()).endswith(b"\n"):
            message: Message = json.loads(line.decode())
            if "notice" in message:
                warn(_reword(message["notice"]))
                continue

            if error := message.get("error"):
                error["message"] = _reword(error["message"])
                if self._no_match_hint and error["reason"] == "no_match":
                    error["message"] += f"\nhint: {self._no_match_hint}"
                if "id" not in message or error["reason"] in FATAL_REASONS:
                    raise BrokenPool(error["message"])
            return message
        return None

    def hang_up(self) -> None:
        """Closes the child's stdin so that it exits. Thread-safe."""
        with contextlib.suppress(OSError):
            self._stdin.close()

    def close(self) -> None:
        """Cancels the unfinished calls and waits for the child to exit."""
        self.hang_up()
        with self._stdout:
            self._stdout.read()
        self._process.wait()

    def disown(self) -> None:
        """Drops a forked process's copy of the pipe to the bridge.

        While that copy is open, the bridge can't tell that the caller died.
        """
        if not self._stdin.closed:
            with open(os.devnull, "wb") as null:
                os.dup2(null.fileno(), self._stdin.fileno(), False)
