"""A module of the caller's project, which the workers do not have."""

import socket
import time
from pathlib import Path
from typing import Any


def leave_work_for_n4(marker: str) -> None:
    """Waits until run.sh removes the marker, because n4 may start slowly."""
    while Path("/run", marker).exists():
        time.sleep(0.1)


def intermediate(x: Any) -> Any:
    if socket.gethostname() == "n4":
        Path("/run/has-intermediate").touch()

    leave_work_for_n4("wait-for-intermediate")
    time.sleep(0.3)
    return x + 1


def root(x: Any) -> Any:
    # run.sh kills this host when it sees the file.
    if socket.gethostname() == "n4":
        Path("/run/in-call").touch()
        time.sleep(600)

    leave_work_for_n4("wait-for-call")
    time.sleep(0.02)
    return x**0.5
