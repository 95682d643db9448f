"""Checks the caller's environment on each worker; see environments.sh."""

from __future__ import annotations

import importlib
import os
import ssl
import subprocess
import sys
from pathlib import Path

import scagent


def inspect(callers_prefix: str, modules: list[str]) -> str:
    """Returns a text that changes whenever the setup runs."""
    assert os.getuid() != 0
    assert not os.path.exists(callers_prefix)
    assert not os.path.getsize("/usr/bin/python3")

    assert ssl.create_default_context().get_ca_certs()
    subprocess.run(["greet"], check=True)

    sys.dont_write_bytecode = True
    for module in map(importlib.import_module, modules):
        assert os.path.exists(module.__cached__), module
    return Path("stamp").read_text().strip()


for worker in "n2", "n3":
    with scagent.Executor(
        environment="mine",
        setup="greet && date +%s%N >stamp",
        where=f'name == "{worker}"',
    ) as pool:
        print(pool.submit(inspect, sys.prefix, sys.argv[1:]).result())
