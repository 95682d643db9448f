#!/usr/bin/env python3
"""Runs a job of Snakemake 7 on a worker without shared files."""

import argparse
import glob
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from guard import PLACEHOLDER, digest

Job = dict[str, Any]

# These directories of the usual layouts travel with each job.
SOURCE_DIRS = ["workflow", "config", "scripts", "schemas"]

# These options of Snakemake describe the submitting host.
HOST_OPTIONS = {
    "--wait-for-files", "--wait-for-files-file", "--scheduler-solver-path",
    "--conda-base-path", "--directory", "--cores", "--set-threads",
}
PATH_OPTIONS = {"--snakefile", "--configfiles"}

LISTS_FILES = re.compile(rb"(glob|glob_wildcards|listdir|iterdir|walk)\(")
GUARD = ".scagent-guard.py"


def parse_arguments() -> argparse.Namespace:
    def optional(text: str) -> list[str]:
        return [] if text == "None" else [text]

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--snakefiles", nargs="+")
    parser.add_argument("--configfiles", nargs="*")
    parser.add_argument("--basedir")
    parser.add_argument("--script", type=optional)
    parser.add_argument("--benchmark", type=optional)
    parser.add_argument("--params")
    parser.add_argument("jobscript", type=Path)
    return parser.parse_args()


def read_jobscript(path: Path) -> tuple[Job, list[str], list[str]]:
    """Returns the job, the names of its envvars, and Snakemake's arguments."""
    _, properties, line = path.read_text().split("\n", 2)
    job = json.loads(properties.removeprefix("# properties = "))

    # The line is: cd DIR && NAME=VALUE... PYTHON -m snakemake ARGUMENT...
    words = shlex.split(line.partition(" && ")[2])
    python = words.index("-m") - 1
    names = [word.partition("=")[0] for word in words[:python]]
    return job, names, words[python + 3:]


def in_project(path: str) -> Path:
    """Returns a path, which must be relative and inside the project."""
    clean = Path(os.path.normpath(path))
    if clean.is_absolute() or ".." in clean.parts:
        sys.exit(f"scagent profile: {path} cannot be copied to or from a "
                 "worker. Use a relative path inside the working directory, "
                 "or add the rule to localrules.")
    return clean


def files_to_send(job: Job, args: argparse.Namespace) -> set[Path]:
    scripts = [os.path.join(args.basedir, name) for name in args.script]
    sources = args.snakefiles + args.configfiles + scripts + SOURCE_DIRS

    names = [os.path.relpath(name) for name in sources if os.path.exists(name)]
    names += [name for name in job["input"] if not os.path.isabs(name)]

    paths = {in_project(name) for name in names}
    return {path for path in paths if paths.isdisjoint(path.parents)}


def lists_files(snakefiles: list[str]) -> bool:
    local = [Path(name) for name in snakefiles if os.path.isfile(name)]
    return any(LISTS_FILES.search(path.read_bytes()) for path in local)


def is_loop(directory: Path) -> bool:
    target = directory.resolve()
    return any(p.resolve().is_relative_to(target) for p in directory.parents)


def add_placeholders(stage: Path, omitted: set[Path]) -> None:
    """Mirrors the names of the project's files, for glob_wildcards.

    A placeholder is a broken link, so a rule that reads it fails.
    """
    def visible(parent: str, names: list[str]) -> list[Path]:
        paths = [Path(parent, n) for n in names if not n.startswith(".")]
        return [path for path in paths if path not in omitted]

    for parent, dirs, files in os.walk(".", followlinks=True):
        dirs[:] = [d.name for d in visible(parent, dirs) if not is_loop(d)]
        (stage / parent).mkdir(exist_ok=True)
        for path in visible(parent, files):
            (stage / path).symlink_to(PLACEHOLDER)


def resource_options(job: Job) -> list[str]:
    resources = job["resources"]
    options = [f"-slots={job['threads']}"]

    if resources.get("mem_mb"):
        options.append(f"-need=memory={resources['mem_mb']}MB")
    elif resources.get("mem_mib"):
        options.append(f"-need=memory={resources['mem_mib']}MiB")

    gpus = resources.get("gpu") or resources.get("nvidia_gpu")
    if gpus:
        options.append(f"-need=gpu={gpus}")

    options += shlex.split(os.environ.get("SCAGENT_SNAKEMAKE_OPTIONS", ""))
    return options + shlex.split(resources.get("scagent", ""))


def worker_command(job: Job, words: list[str]) -> list[str]:
    command = ["snakemake", f"--cores={job['threads']}",
               f"--set-threads={job['rule']}={max(job['threads'], 1)}",
               f"--log-handler-script={GUARD}"]

    option = ""
    for word in words:
        if word.startswith("--"):
            option = word
        elif option in PATH_OPTIONS:
            word = os.path.relpath(word)

        if option not in HOST_OPTIONS:
            command.append(word)
    return command


def named_inputs(options: list[str]) -> set[Path]:
    """Returns the files that further options of the user send."""
    words = [part for option in options for part in option.split("=", 1)]
    patterns = [b for a, b in zip(words, words[1:]) if a == "-in"]
    return {Path(name) for p in patterns for name in glob.glob(p)}


def failed_files(outputs: list[Path]) -> set[Path]:
    """Returns the incomplete outputs that scagent saved."""
    paths = {Path(f"{path}.failed") for path in outputs}
    return {path for path in paths if path.is_file()}


def main() -> int:
    args = parse_arguments()
    if not shutil.which("scagent"):
        sys.exit("scagent profile: cannot find the scagent binary in PATH.")

    job, envvars, words = read_jobscript(args.jobscript)
    further = resource_options(job)
    inputs = files_to_send(job, args) - named_inputs(further)
    outputs = [in_project(name) for name in job["output"] + args.benchmark]
    logs = [in_project(name) for name in job["log"]]

    title = " ".join([job["rule"], *job["wildcards"].values()])
    submit = ["scagent", "submit", "-relative", "-links=copy", "-name", title]
    submit += [f"-in={path}" for path in sorted(inputs)]
    submit += [f"-out={glob.escape(str(path))}" for path in outputs]
    submit += [f"-out-always={glob.escape(str(path))}" for path in logs]
    submit += [f"-secret-env={name}" for name in envvars]
    submit += [f"-env=SNAKEMAKE_INPUTS_DIGEST={digest(repr(job['input']))}"]
    submit += [f"-env=SNAKEMAKE_PARAMS_DIGEST={digest(args.params)}", *further]

    # A file with this suffix that exists already may be the user's own.
    earlier = failed_files(outputs)

    with tempfile.TemporaryDirectory() as stage:
        shutil.copy(Path(__file__).with_name("guard.py"), Path(stage, GUARD))
        if lists_files(args.snakefiles):
            real = inputs.union(outputs, logs, named_inputs(further))
            add_placeholders(Path(stage), real)

        submit += [f"-in={stage}:.", "--", *worker_command(job, words)]
        with subprocess.Popen(submit) as process:
            # ^C also reaches scagent, which stops the task and then ends.
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            status = process.wait()

    if status != 0 and "--keep-incomplete" not in words:
        for path in failed_files(outputs).difference(earlier, logs):
            path.unlink()
    return status


if __name__ == "__main__":
    sys.exit(main())
