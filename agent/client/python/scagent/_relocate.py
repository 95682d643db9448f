"""The script that adapts the caller's environment to its path on a worker.

It is uploaded as .venv/.scagent/relocate.py, and uses only the standard
library. The "move" step runs in the bare interpreter, and makes
.venv/bin/python work. The "complete" step then runs in .venv/bin/python.
"""

from __future__ import annotations

import compileall
import contextlib
import functools
import importlib.metadata
import itertools
import json
import mmap
import os
import platform
import py_compile
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(os.path.abspath(__file__)).parent
VENV = HERE.parent
MODULES = VENV.parent / ".scagent-modules"  # as in _worker

# conda builds binaries with a placeholder prefix of this length, and pads the
# real prefix with zero bytes.
PLACEHOLDER_BYTES = 255
MAX_SHEBANG_BYTES = 127
MAX_COMPILERS = 8

# The environment's Python imports this module each time it starts.
HOOK_NAME = "_scagent_site"
HOOK = """\
import os, site, sys

for name, value in {variables!r}.items():
    os.environ.setdefault(name, value)

programs = os.get_exec_path()
first, last = ([p for p in end if p not in programs] for end in {programs!r})
if first or last:
    os.environ["PATH"] = os.pathsep.join(first + programs + last)

sites = {sites!r}
for path in sites:
    if path not in sys.path:
        site.addsitedir(path)

positions = sorted(map(sys.path.index, sites))
for position, path in zip(positions, sites):
    sys.path[position] = path

sys.path.append({modules!r})
"""

CONSOLE_SCRIPT = """\
#!{python}
import sys
from importlib.metadata import EntryPoint

if __name__ == "__main__":
    sys.exit(EntryPoint("", {value!r}, "").load()())
"""

ACTIVATE = """\
for script in "$CONDA_PREFIX"/etc/conda/activate.d/*.sh; do
  [ -f "$script" ] && . "$script" >&2
done
exec "$0" -I -S -B -c 'import json, os; print(json.dumps(dict(os.environ)))'
"""

Plan = dict[str, Any]

# The directories that precede the worker's PATH, and those that follow it.
Programs = tuple[list[str], list[str]]


class Prefixes:
    """Rewrites the caller's paths in files to their paths on this worker."""

    def __init__(self, paths: dict[str, Path]) -> None:
        self._new = {os.fsencode(old): bytes(paths[old]) for old in paths}
        longest_first = sorted(self._new, key=len, reverse=True)
        any_old = b"|".join(map(re.escape, longest_first))

        # A prefix such as /env must not match in /usr/bin/env or /envoy.
        start = rb"(?:(?<![\w.-])|(?<=-[BIL]))"
        self._in_text = re.compile(rb"%b(?:%b)(?![\w.-])" % (start, any_old))
        self._in_binary = re.compile(rb"(%b)([^\0]*)(\0+)" % any_old)

    def rewrite(self, file: Path) -> None:
        if not self._occur_in(file):
            return

        data = file.read_bytes()
        if b"\0" not in data:
            _replace(file, _with_valid_shebang(self.in_text(data)))
        elif platform.system() != "Darwin":  # macOS rejects modified binaries
            _replace(file, self.in_binary(data))

    def in_text(self, data: bytes) -> bytes:
        return self._in_text.sub(lambda match: self._new[match[0]], data)

    def in_binary(self, data: bytes) -> bytes:
        return self._in_binary.sub(self._in_padded_string, data)

    def _in_padded_string(self, match: re.Match[bytes]) -> bytes:
        old, rest, zeros = match.groups()
        new = self._new[old]
        text = (old + rest).replace(old, new)

        was_placeholder = len(old) + len(zeros) > PLACEHOLDER_BYTES
        fits = len(new) <= PLACEHOLDER_BYTES and len(text) < len(match[0])
        if was_placeholder and fits:
            return text.ljust(len(match[0]), b"\0")
        return match[0]

    def _occur_in(self, file: Path) -> bool:
        if file.is_symlink() or not file.stat().st_size:
            return False

        with file.open("rb") as opened:
            data = mmap.mmap(opened.fileno(), 0, access=mmap.ACCESS_READ)
        with data:
            return any(data.find(old) >= 0 for old in self._new)


def _replace(file: Path, data: bytes) -> None:
    """Replaces a file with a new one, as it may be running or hard-linked."""
    mode = file.stat().st_mode
    file.unlink()
    file.write_bytes(data)
    file.chmod(mode)


def _with_valid_shebang(script: bytes) -> bytes:
    """Switches a shebang to /usr/bin/env if it is too long or has spaces.

    The kernel would misread such a path, so PATH finds the interpreter
    instead.
    """
    line, newline, rest = script.partition(b"\n")
    start = b"#!" + bytes(VENV)
    is_valid = len(line) <= MAX_SHEBANG_BYTES and b" " not in start
    if is_valid or not line.startswith(start):
        return script

    command = line.removeprefix(start).partition(b"/bin/")[2]
    env = b"#!/usr/bin/env -S " if b" " in command else b"#!/usr/bin/env "
    return env + command + newline + rest


def _files_in(top: Path) -> Iterator[Path]:
    for directory, children, names in os.walk(top):
        children[:] = [name for name in children if name != HERE.name]
        yield from (Path(directory, name) for name in names)


def move(plan: Plan) -> None:
    path_files = [f for s in plan["sites"] for f in (VENV / s).glob("*.pth")]
    files = {*path_files, *_files_in(VENV / "bin")}
    files.update(VENV.glob("lib/*/_sysconfigdata*.py"))
    files.update(HERE.glob("python/lib/*/_sysconfigdata*.py"))
    if plan["conda"]:
        files.update(_files_in(VENV / plan["conda"]))

    prefixes = _prefixes_of(plan)
    for file in files:
        prefixes.rewrite(file)
    for file in path_files:
        _drop_foreign_paths(file, plan["project"])

    _link_interpreter(plan["version"])
    _write_hook(plan, {}, ([], []))


def _prefixes_of(plan: Plan) -> Prefixes:
    return Prefixes({old: VENV / p for old, p in plan["prefixes"].items()})


def _drop_foreign_paths(file: Path, project: str | None) -> None:
    """Removes editable installs from a .pth file.

    Their modules reach the worker in other ways.
    """
    foreign = b"/", b"import __editable__"
    present = bytes(VENV), os.fsencode(project or VENV)
    kept = [
        line
        for line in file.read_bytes().splitlines(keepends=True)
        if line.startswith(present) or not line.startswith(foreign)
    ]
    _replace(file, b"".join(kept))


def _link_interpreter(version: str) -> None:
    # The Python in the worker's PATH may belong to another venv.
    python = Path(getattr(sys, "_base_executable", sys.executable)).resolve()
    programs = VENV / "bin"
    programs.mkdir(exist_ok=True)

    for name in "python", "python3", f"python{version}":
        if not (programs / name).exists():
            (programs / name).symlink_to(python)

    if not python.parent.samefile(programs):
        (VENV / "pyvenv.cfg").write_text(
            f"home = {python.parent}\n"
            "include-system-site-packages = false\n"
            f"version = {platform.python_version()}\n",
            encoding="utf-8",
        )


def _write_hook(
    plan: Plan, variables: dict[str, str], programs: Programs
) -> None:
    sites = [str(VENV / place) for place in dict.fromkeys(plan["sites"])]
    hook = HOOK.format(
        variables=variables,
        programs=programs,
        sites=sites,
        modules=str(MODULES),
    )

    directory = VENV / "lib" / f"python{plan['version']}" / "site-packages"
    directory.mkdir(parents=True, exist_ok=True)
    (directory / f"{HOOK_NAME}.py").write_text(hook, encoding="utf-8")
    (directory / f"{HOOK_NAME}.pth").write_text(f"import {HOOK_NAME}\n")


def complete(plan: Plan) -> None:
    activated = _activate(plan) if plan["conda"] else {}
    path = activated.get("PATH", os.environ["PATH"])

    known = {*os.environ, "_", "OLDPWD", "PWD", "SHLVL"}
    variables = {n: v for n, v in activated.items() if n not in known}

    certificates = HERE / "certificates.pem"
    if certificates.exists() and not _has_root_certificates():
        variables["SSL_CERT_FILE"] = str(certificates)

    _write_hook(plan, variables, _added_to_path(path))
    _write_exports(variables, path)
    _add_console_scripts()

    print("compiling modules", file=sys.stderr)
    _compile()


def _activate(plan: Plan) -> dict[str, str]:
    """Returns the variables after `conda activate`."""
    prefixes = _prefixes_of(plan)
    variables = {"CONDA_PREFIX": str(VENV / plan["conda"])}
    for name, value in plan["variables"].items():
        variables[name] = os.fsdecode(prefixes.in_text(os.fsencode(value)))

    command = [shutil.which("bash") or "sh", "-c", ACTIVATE, sys.executable]

    # A script may need bash, and most packages work without their script.
    with contextlib.suppress(subprocess.CalledProcessError, ValueError):
        listing = subprocess.check_output(command, env=os.environ | variables)
        variables = json.loads(listing)
    return variables


def _added_to_path(path: str) -> Programs:
    old = os.get_exec_path()
    new = path.split(os.pathsep)

    first = list(itertools.takewhile(lambda p: p not in old, new))
    return first, [p for p in new if p not in old + first]


def _write_exports(variables: dict[str, str], path: str) -> None:
    """Writes variables.sh, which passes the variables to the user's setup."""
    lines = [
        f"export {name}={shlex.quote(value)}\n"
        for name, value in variables.items()
        if name.isidentifier() and name not in os.environ
    ]
    lines.append(f"export PATH={shlex.quote(path)}\n")
    (HERE / "variables.sh").write_bytes(os.fsencode("".join(lines)))


def _has_root_certificates() -> bool:
    try:
        import ssl
    except ImportError:
        return False

    paths = ssl.get_default_verify_paths()
    if os.access(paths.openssl_cafile, os.R_OK):
        return True

    directory = paths.openssl_capath
    return os.access(directory, os.R_OK) and any(Path(directory).glob("*.0"))


def _add_console_scripts() -> None:
    """Creates the console scripts that are missing from the venv.

    On the caller they may be elsewhere, such as in /usr/bin.
    """
    for distribution in importlib.metadata.distributions():
        with contextlib.suppress(Exception):  # its metadata is damaged
            for entry in distribution.entry_points:
                if entry.group == "console_scripts":
                    _add_console_script(entry.name, entry.value)


def _add_console_script(name: str, value: str) -> None:
    file = VENV / "bin" / os.path.basename(name)
    if not file.exists():
        script = CONSOLE_SCRIPT.format(python=sys.executable, value=value)
        file.write_bytes(_with_valid_shebang(os.fsencode(script)))
        file.chmod(0o755)


def _compile() -> None:
    """Precompiles the bytecode, so that each process needn't do it again."""
    os.chdir(VENV.parent)
    compile_all = functools.partial(
        compileall.compile_dir,
        VENV.name,
        rx=re.compile("/tests/"),
        quiet=2,
        invalidation_mode=py_compile.PycInvalidationMode.CHECKED_HASH,
    )

    try:
        compile_all(workers=min(os.cpu_count() or 1, MAX_COMPILERS))
    except OSError:  # multiprocessing needs /dev/shm
        compile_all()


if __name__ == "__main__":
    step = {"move": move, "complete": complete}[sys.argv[1]]
    step(json.loads((HERE / "plan.json").read_bytes()))
