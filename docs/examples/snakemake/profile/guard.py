"""A log handler for Snakemake on the worker.

The worker evaluates the Snakefile again, with only a part of the project.
A job that finds fewer inputs there could succeed with a wrong result.
"""

import os
import sys
from typing import Any


def log_handler(message: dict[str, Any]) -> None:
    if message["level"] != "job_info":
        return

    found = len(message["input"])
    wanted = int(os.environ["SNAKEMAKE_INPUT_COUNT"])
    if found != wanted:
        print(f"scagent profile: rule {message['name']} has {found} inputs "
              f"on the worker instead of {wanted}; add it to localrules",
              file=sys.stderr, flush=True)
        os._exit(1)  # Snakemake would catch SystemExit
