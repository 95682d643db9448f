import itertools
import os
import subprocess
import sys

calls = itertools.count(1)
open("loaded", "w").close()


def count():
    return next(calls)


def run(code):
    return eval(code, {"os": os, "sys": sys})


def shell(line):
    return subprocess.call(line, shell=True)


async def later(a, b):
    import asyncio

    await asyncio.sleep(0.001)
    return a + b


def fail():
    raise TypeError("no luck")
