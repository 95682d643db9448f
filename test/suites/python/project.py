"""A module of the caller's project, which the workers do not have."""

import socket
import time
from pathlib import Path
from typing import Any


def intermediate(x: Any) -> Any:
    if socket.gethostname() == "n4":
        Path("/run/has-intermediate").touch()

    # n4 may start slowly. The other workers leave it some blocks.
    while Path("/run/wait-for-n4").exists():
        time.sleep(0.1)

    time.sleep(0.3)
    return x + 1


def root(x: Any) -> Any:
    # run.sh kills this host when it sees the file.
    if socket.gethostname() == "n4":
        Path("/run/in-call").touch()
        time.sleep(600)

    time.sleep(0.02)
    return x**0.5
