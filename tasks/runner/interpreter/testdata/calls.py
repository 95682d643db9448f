import itertools
import os
import subprocess
import sys

calls = itertools.count(1)
open("loaded", "w").close()


def count() -> int:
    return next(calls)


def run(code: str) -> object:
    return eval(code, {"os": os, "sys": sys})


def shell(line: str) -> int:
    return subprocess.call(line, shell=True)


async def later(a: str, b: str) -> str:
    import asyncio

    await asyncio.sleep(0.001)
    return a + b


def fail() -> None:
    raise TypeError("no luck")
