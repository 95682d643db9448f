"""The work that all tools do.

It imports little, since commands.py starts a Python for each task.
"""

import os
import time

HEAD = "10.77.0.1"
HOSTS = {"n2", "n3", "n4", "n5"}
WORKERS = len(HOSTS)
PARTS = 8
PART_BYTES = 25_000_000

_loaded = False


def double(x: int) -> int:
    return 2 * x


def pause(x: int) -> int:
    time.sleep(0.01)
    return 2 * x


def infer(x: int) -> int:
    """Loads a model once in each process, and uses it."""
    global _loaded
    if not _loaded:
        time.sleep(2)
        _loaded = True
    time.sleep(0.02)
    return 2 * x


def make(_number: int) -> bytes:
    time.sleep(0.5)
    return os.urandom(PART_BYTES)


def combine(a: bytes, b: bytes) -> int:
    return len(a) + len(b)


def digest(algorithm: str, data: bytes) -> str:
    """Takes 0.1 to 0.3 s, so that workers become free in no fixed order."""
    import hashlib

    result = hashlib.new(algorithm, data).hexdigest()
    time.sleep(0.1 + int(result[:2], 16) / 255 * 0.2)
    return result


def nap(slow_host: str) -> str:
    host = os.uname().nodename
    time.sleep(10 if host == slow_host else 0.5)
    return host
