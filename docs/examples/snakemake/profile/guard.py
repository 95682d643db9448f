"""A log handler that checks and prepares the job on the worker.

The worker evaluates the Snakefile again, with only a part of the project.
A job with other inputs or params there could succeed with a wrong result.
"""

import ast
import hashlib
import inspect
import os
import re
import sys
import tempfile
from pathlib import Path
from typing import Any

PLACEHOLDER = Path(".not-an-input/file")

# The same limit is in config.yaml, because a command line has a maximum size.
PARAMS_LENGTH = 60000

OBJECT_ADDRESS = re.compile(r" at 0x[0-9a-f]+>")
SOURCE_CACHE = re.compile(r"/[^\s']*snakemake-runtime-source-cache")


def sort_sets(text: str) -> str:
    try:
        tree = ast.parse(text)
    except SyntaxError:
        return text

    for node in ast.walk(tree):
        if isinstance(node, ast.Set):
            node.elts.sort(key=ast.dump)
    return ast.unparse(tree)


def digest(text: str) -> str:
    """Hashes a repr, without the parts that differ between any two runs."""
    text = text.replace(os.getcwd(), ".")
    text = OBJECT_ADDRESS.sub(">", text)
    text = SOURCE_CACHE.sub("", text)
    return hashlib.sha256(sort_sets(text).encode()).hexdigest()


def require_same(job: Any, part: str, text: str) -> None:
    if digest(text) == os.environ[f"SNAKEMAKE_{part.upper()}_DIGEST"]:
        return

    print(f"scagent profile: rule {job.name} has different {part} on the "
          "worker. Declare the files and envvars that they depend on, "
          "sort any lists of files, or add the rule to localrules.",
          file=sys.stderr, flush=True)
    os._exit(1)  # Snakemake would catch SystemExit


def make_placeholders_writable(command: str) -> None:
    """Lets the rule create files with the names of placeholders.

    The links stay broken, so that `cat texts/*` fails and omits no file.
    Links that the command names are removed: cp and mv do not follow them.
    """
    links = [path for path in Path().rglob("*") if path.is_symlink()]
    links = [path for path in links if path.readlink() == PLACEHOLDER]
    if not links:
        return

    words = {Path(word) for word in re.split(r"""[\s'"<>|&;()=]+""", command)}
    scratch = tempfile.mkdtemp(prefix=".not-an-input-", dir=os.getcwd())
    for number, link in enumerate(links):
        link.unlink()
        if link not in words:
            link.symlink_to(Path(scratch, str(number)))


def current_job() -> Any:
    """Returns the job that is logging. Its message lacks the params."""
    caller = next(f for f in inspect.stack(0) if f.function == "log_info")
    return caller.frame.f_locals["self"]


def log_handler(message: dict[str, Any]) -> None:
    if message["level"] != "job_info":
        return

    job = current_job()
    require_same(job, "inputs", repr([str(name) for name in job.input]))
    require_same(job, "params", ascii(job.params)[:PARAMS_LENGTH])

    # The submitting host retries, with the resources of the next attempt.
    job.rule.restart_times = 0

    make_placeholders_writable(job.shellcmd or "")
