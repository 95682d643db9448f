"""Prints the resources that a tool uses.

footprint.py disk TOOL SCAGENT
footprint.py memory PID...
footprint.py peak NAMESPACE...
footprint.py cpu PID...
"""

import json
import os
import select
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

PACKAGES = {"ray": "ray-core", "dask": "distributed"}


def disk(tool: str, scagent: str) -> str:
    """Counts a conda package and its dependencies, without Python's own."""
    if tool == "scagent":
        return f"{os.path.getsize(scagent) / 1e6:.0f} MB in one file"

    root = Path(sys.prefix)
    records = root.glob("conda-meta/*.json")
    packages = [json.loads(record.read_text()) for record in records]
    installed = {package["name"]: package for package in packages}

    def needs(name: str, found: set[str]) -> set[str]:
        if name in installed and name not in found:
            found.add(name)
            for dependency in installed[name]["depends"]:
                needs(dependency.split()[0], found)
        return found

    names = needs(PACKAGES[tool], set()) - needs("python", set())
    files = [root / f for name in names for f in installed[name]["files"]]
    size = sum(f.lstat().st_size for f in files if f.exists())
    return f"{size / 1e6:.0f} MB in {len(names)} packages, beside Python"


def proc(pid: str, name: str) -> str:
    try:
        return Path("/proc", pid, name).read_text()
    except OSError:  # it has ended
        return ""


def memory(*pids: str) -> str:
    """Counts resident memory as on a machine: shared pages of files once."""
    own = resident = 0
    place: tuple[str, ...] = ()
    mapped: dict[tuple[str, ...], int] = {}
    for pid in pids:
        for key, *values in map(str.split, proc(pid, "smaps").splitlines()):
            if not key.endswith(":"):
                place = tuple(values[1:4])  # offset, device, inode
            elif key == "Rss:":
                resident = 1024 * int(values[0])
            elif key == "Anonymous:":
                anonymous = 1024 * int(values[0])
                own += anonymous
                mapped[place] = max(mapped.get(place, 0), resident - anonymous)

    total = own + sum(mapped.values())
    size = f"{total / 1e6:.0f} MB ({own / 1e6:.0f} anonymous)"
    return f"{size}, processes: {len(pids)}"


def held(pids: set[str]) -> int:
    """Returns megabytes, more cheaply than memory.

    It counts all anonymous pages, and the most mapped pages of one process.
    """
    anonymous = 0
    most_mapped = 0
    for pid in pids:
        fields = proc(pid, "statm").split()
        if fields:
            resident, mapped = map(int, fields[1:3])
            anonymous += resident - mapped
            most_mapped = max(most_mapped, mapped)

    return (anonymous + most_mapped) * os.sysconf("SC_PAGE_SIZE") // 1_000_000


def processes(namespace: str) -> set[str]:
    command = ["ip", "netns", "pids", namespace]
    return set(subprocess.check_output(command, text=True).split())


def is_caller(pid: str) -> bool:
    return "driver.py" in proc(pid, "cmdline")


def samples(namespaces: tuple[str, ...]) -> Iterator[tuple[int, int]]:
    """Yields the memory of the caller, and the largest rest of one host.

    It ends with the standard input.
    """
    while True:
        hosts = [processes(name) for name in namespaces]
        callers = {pid for pids in hosts for pid in pids if is_caller(pid)}

        for _ in range(20):
            yield held(callers), max(held(pids - callers) for pids in hosts)
            if select.select([sys.stdin], [], [], 0.025)[0]:
                return


def peak(*namespaces: str) -> str:
    """Returns a line for the caller, and one for the rest."""
    series = zip(*samples(namespaces))
    return "\n".join(f"{max(each)} MB (from {each[0]})" for each in series)


def cpu(*pids: str) -> int:
    """Returns the milliseconds of processes and of their reaped children."""
    ticks = 0
    for pid in pids:
        after_name = proc(pid, "stat").rpartition(")")[2].split()
        ticks += sum(map(int, after_name[11:15]))
    return 1000 * ticks // os.sysconf("SC_CLK_TCK")


if __name__ == "__main__":
    print(globals()[sys.argv[1]](*sys.argv[2:]))
