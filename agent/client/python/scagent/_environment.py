"""Implements environment="mine" as a setup command and its input files.

_layout finds the environment's directories, _stage combines them into one
tree, and _relocate adapts that tree to its path on each worker. _platform
selects the workers that can run it.

On a worker, root certificates come from conda if it has them, otherwise from
the worker, and as a last resort from the caller. Variables set by the worker
or by env= override conda's. Directories named tests aren't byte-compiled.

Each project has its own setup, and local=True repeats the setup for each
executor. inputs=["."] skips .venv, which the environment replaces.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
from pathlib import Path
from typing import Any

from . import _platform
from ._companions import Companions
from ._errors import BrokenPool
from ._layout import Layout, python_version
from ._lockfiles import advise_setup
from ._options import flags_of, values_of, words_of
from ._pickling import Codec
from ._project import Project
from ._stage import Stage

VENV = ".venv"  # workers use the Python that a setup leaves here
SETUP_LINE = f". {VENV}/.scagent/setup.sh"

# With a project, the environment goes into this directory below HOME instead;
# see tasks/project.
BESIDE_PROJECT = ".scagent-venv"
LINE_BESIDE_PROJECT = (
    f'mv "$HOME"/*/{BESIDE_PROJECT} "$HOME" || exit; '
    f'. "$HOME/{BESIDE_PROJECT}/.scagent/setup.sh"'
)

# A setup's timeout defaults to the timeout of a call, which may be far too
# short.
SETUP_TIMEOUT = "1h"

REJECTED_FLAGS = {
    "image": "Both choose the Python that runs the calls.",
    "interpreter": "Both choose the Python that runs the calls.",
    "setup": "Pass setup= instead.",
    "where": "Pass where= instead.",
}

# The flags that tell a scagent command how to find its pool.
POOL_SWITCHES = "insecure", "no-multicast", "open"
POOL_FLAGS = "addr advertise bind cluster iface join secret-file".split()

SETUP_SCRIPT = """\
venv=%(venv)s
fail() {
  echo "your environment $1" >&2
  exit 1
}
%(system_check)s
%(libc_check)s
%(find_python)s
echo 'all files have arrived' >&2
"$python" -I -S -B "$venv/.scagent/relocate.py" move || exit
export VIRTUAL_ENV="$venv" PATH="$venv/bin:$PATH"
python -I -B -W ignore "$venv/.scagent/relocate.py" complete || exit
. "$venv/.scagent/variables.sh"
echo 'storing it for later calls' >&2
"""

FIND_PYTHON = """\
for python in python%(version)s python3 python ''; do
  [ "$python" ] || fail 'needs Python %(version)s in the PATH of this host'
  "$python" -I -S -c 'import sys
sys.exit(sys.implementation.cache_tag + sys.abiflags != "%(abi)s")
' 2>/dev/null && break
done
"""


def _check(value: object, options: dict[str, Any], flags: list[str]) -> None:
    """Rejects an invalid environment=, and the options that contradict it."""
    if value != "mine":
        raise ValueError(f'environment must be "mine" or None, not {value!r}')
    if os.name == "nt":
        raise ValueError(
            'environment="mine" is not supported on Windows. '
            "Pass setup= to install your packages on the workers."
        )

    for name in "image", "interpreter":
        if options[name]:
            raise _conflict(f"{name}=", REJECTED_FLAGS[name])

    for name in map(_flag_name, flags):
        if name in REJECTED_FLAGS:
            raise _conflict(f"the flag -{name}", REJECTED_FLAGS[name])

    if not all(p.startswith("/") for p in values_of(flags, "exclude")):
        raise _conflict(
            "the flag -exclude",
            "The pattern would also match files in your packages. "
            "Start it with a slash, or use -gitignore.",
        )


def add_environment(
    value: object,
    options: dict[str, Any],
    flags: list[str],
    scratch: str,
    codec: Codec,
) -> str:
    """Adds the environment to the bridge's options and to the codec.

    The directory scratch must exist for as long as the bridge runs. Returns a
    hint to show if no worker matches, or an empty string.
    """
    _check(value, options, flags)
    _arrange_inputs(options)
    given = set(map(_flag_name, flags))
    project = codec.modules.project

    try:
        layout = Layout()
        stage = _make_stage(f"{scratch}/environment", layout, project)
    except OSError as error:
        raise BrokenPool(f"Can't pack your environment: {error}") from None

    installed = set(map(Path, layout.roots))
    codec.modules.companions = Companions(layout.editable, installed)
    codec.notices.expect_environment(stage.size_bytes)

    _add_setup(options, stage, project)
    if options["timeout"] and "setup-timeout" not in given:
        options["setup-timeout"] = SETUP_TIMEOUT

    # -on can't be combined with a query, so for those hosts, only the setup
    # script checks the platform.
    if options["local"] or given & {"local", "on"}:
        return ""

    has_other_platforms = _select_workers(options, flags)
    return advise_setup() if has_other_platforms else ""


def _add_setup(
    options: dict[str, Any], stage: Stage, project: Project | None
) -> None:
    name = BESIDE_PROJECT if project else VENV
    options["setup-in"].append(f"{stage.dir}:{name}")
    for place, path in stage.direct.items():
        options["setup-in"].append(f"{path}:{name}/{place}")

    line = LINE_BESIDE_PROJECT if project else SETUP_LINE
    options["setup"] = "; ".join(filter(None, [line, options["setup"]]))

    if project:
        project.exclude(sys.prefix, options)
        project.exclude(sys.base_prefix, options)


def _conflict(other: str, reason: str) -> ValueError:
    return ValueError(
        f'environment="mine" can\'t be combined with {other}. {reason}'
    )


def _flag_name(word: str) -> str:
    return word.lstrip("-").partition("=")[0] if word.startswith("-") else ""


def _arrange_inputs(options: dict[str, Any]) -> None:
    inputs = words_of(options["in"] or ())
    of_setup = words_of(options["setup-in"] or ())

    for word in inputs + of_setup:
        path, _, name = word.partition(":")
        arrival = Path(name or Path(path).name)
        if arrival == Path(VENV):
            raise _conflict(f"the input {word}", f"Both upload to {VENV}.")
        if arrival == Path() and Path(path, VENV).exists():
            options["exclude"].append(f"/{VENV}")

    # If the user has a setup but no setup_inputs, that setup must still see
    # the inputs.
    if options["setup"] and not of_setup:
        inputs, of_setup = [], inputs

    options["in"] = inputs
    options["setup-in"] = of_setup


def _select_workers(options: dict[str, Any], flags: list[str]) -> bool:
    """Limits the query in options to workers on this host's platform.

    Reports whether that leaves out any workers.
    """
    # Make it a list, because it is iterated twice.
    options["join"] = words_of(options["join"] or ())
    pool_flags = flags_of({name: options[name] for name in ("addr", "join")})

    for word, following in zip(flags, [*flags[1:], ""]):
        name = _flag_name(word)
        if name in POOL_FLAGS and "=" not in word:
            pool_flags += [word, following]
        elif name in POOL_FLAGS or name in POOL_SWITCHES:
            pool_flags.append(word)

    where = options["where"]
    options["where"] = _platform.restrict(where)
    return _platform.warn_of_other_platforms(where, pool_flags)


def _make_stage(
    directory: str, layout: Layout, project: Project | None
) -> Stage:
    stage = Stage(directory, layout)
    plan = {
        "conda": layout.conda(),
        "prefixes": layout.prefixes(),
        "project": project and project.top,
        "variables": layout.conda_variables(),
        "sites": layout.sites,
        "version": python_version(),
    }

    venv = f'"$HOME/{BESIDE_PROJECT}"' if project else f'"$PWD/{VENV}"'
    script = _setup_script(layout, stage, venv)

    relocate = Path(__file__).with_name("_relocate.py")
    stage.write(".scagent/relocate.py", relocate.read_bytes())
    stage.write(".scagent/plan.json", json.dumps(plan).encode())
    stage.write(".scagent/setup.sh", script.encode())
    if certificates := _root_certificates():
        stage.write(".scagent/certificates.pem", certificates)

    stage.finish()
    return stage


def _setup_script(layout: Layout, stage: Stage, venv: str) -> str:
    binaries = list(stage.libraries)
    if layout.python:
        binaries.append(sys.executable)
        find_python = f"python=$venv/{os.path.normpath(layout.python)}"
    else:
        find_python = FIND_PYTHON % {
            "version": python_version(),
            "abi": sys.implementation.cache_tag + sys.abiflags,
        }

    return SETUP_SCRIPT % {
        "venv": venv,
        "system_check": _platform.system_check(),
        "libc_check": _platform.libc_check(binaries),
        "find_python": find_python,
    }


def _root_certificates() -> bytes | None:
    """Returns the caller's certificates, for workers that have none."""
    with contextlib.suppress(ImportError, OSError):
        import ssl  # some builds of Python lack it

        paths = ssl.get_default_verify_paths()
        bundle = paths.cafile or f"{paths.openssl_capath}/ca-certificates.crt"
        return Path(bundle).read_bytes()
    return None
