"""The work as command lines, for the rows in which scagent passes files."""

import sys
from pathlib import Path

PRELUDE = f"""
import sys
sys.path.append({str(Path(__file__).parent)!r})
import work
args = sys.argv[1:]
"""


def python(code: str) -> list[str]:
    """Returns the command that starts fastest."""
    return [sys.executable, "-IS", "-c", PRELUDE + code]


MAKE = python("open(args[0], 'wb').write(work.make(0))")
COMBINE = python("print(work.combine(*(open(f, 'rb').read() for f in args)))")
DIGEST = python("print(work.digest(args[0], open(args[1], 'rb').read()))")
NAP = python("print(work.nap(args[0]))")
