"""A module of the caller's project, which the workers do not have."""

import socket
import time
from pathlib import Path
from typing import Any


def root(x: Any) -> Any:
    # run.sh kills this host when it sees the file.
    if socket.gethostname() == "n4":
        Path("/run/in-call").touch()
        time.sleep(600)

    time.sleep(0.02)
    return x**0.5
