"""driver.py TOOL: runs a step for each line "STEP METHOD ARG..." of its input.

STEP is a function of this file, and METHOD one of with_TOOL.Tool. The driver
checks the results, and writes the seconds to descriptor 3.
"""

import hashlib
import importlib
import json
import math
import random
import statistics
import sys
import time
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import TypeVar

import arrays
import work

T = TypeVar("T")

SCORES = Path("../scores.json")  # of the search in one process, for all tools


def timed(method: Callable[..., T], *args: object) -> tuple[T, float]:
    start = time.perf_counter()
    result = method(*args)
    return result, time.perf_counter() - start


def close(results: list[float], expected: list[float]) -> bool:
    pairs = zip(results, expected, strict=True)
    return all(math.isclose(a, b, rel_tol=1e-12) for a, b in pairs)


def ready(method: Callable[[], bool]) -> float:
    while not method():
        time.sleep(0.1)
    return 0


def idle(_method: object, seconds: str) -> float:
    time.sleep(float(seconds))
    return 0


def calls(method: Callable[[range], list[int]], count: str) -> float:
    inputs = range(int(count))
    results, seconds = timed(method, inputs)
    assert results == [2 * x for x in inputs], results[:3]
    return seconds


def latency(method: Callable[[range], list[int]], count: str) -> float:
    return statistics.median(calls(method, "1") for _ in range(int(count)))


def pipeline(method: Callable[[], list[int]]) -> float:
    results, seconds = timed(method)
    assert results == [2 * work.PART_BYTES] * (work.PARTS // 2), results
    return seconds


def digests(
    method: Callable[[str, list[Path]], list[str]], algorithm: str, order: str
) -> float:
    files = sorted(Path().glob("input*"))
    if order == "shuffled":
        random.Random(1).shuffle(files)

    results, seconds = timed(method, algorithm, files)
    hashes = [hashlib.new(algorithm, f.read_bytes()) for f in files]
    assert results == [h.hexdigest() for h in hashes], results[:3]
    return seconds


def naps(method: Callable[[str, int], list[str]], slow_host: str) -> float:
    hosts, seconds = timed(method, slow_host, 40)
    assert len(hosts) == 40 and set(hosts) <= work.HOSTS, hosts
    return seconds


@cache
def shared_array() -> arrays.Array:
    return arrays.block(0, megabytes=100)


@cache
def block_total(seed: int) -> float:
    return arrays.total(arrays.block(seed))


def prepare_arrays(method: Callable[[range], list[int]]) -> float:
    """Does beforehand what should not count as a tool's CPU time."""
    shared_array()
    for seed in range(40):
        block_total(seed)
    return calls(method, "12")


def change_array(_method: object) -> float:
    """Makes the copies in the workers' caches useless."""
    shared_array()[:] += 1
    return 0


def share(
    method: Callable[[arrays.Array, range], list[float]], count: str
) -> float:
    rows = range(int(count))
    results, seconds = timed(method, shared_array(), rows)
    expected = [arrays.row_total(shared_array(), row) for row in rows]
    assert close(results, expected), results[:3]
    return seconds


def blocks(method: Callable[[range], list[arrays.Array]], count: str) -> float:
    seeds = range(int(count))
    results, seconds = timed(method, seeds)
    totals = [arrays.total(result) for result in results]
    assert close(totals, [block_total(seed) for seed in seeds]), totals[:3]
    return seconds


def graph(
    method: Callable[[range], float], count: str, first_seed: str = "0"
) -> float:
    seeds = range(int(first_seed), int(first_seed) + int(count))
    result, seconds = timed(method, seeds)
    assert close([result], [sum(map(block_total, seeds))]), result
    return seconds


def prepare_search(_method: object) -> float:
    """Times the search in one process. Returns 0 if that was done before."""
    import search

    if SCORES.exists():
        return 0
    scores, seconds = timed(search.scores, {"backend": "sequential"})
    SCORES.write_text(json.dumps(scores))
    return seconds


@cache
def registered(method: Callable[[], dict[str, object]]) -> dict[str, object]:
    return method()


def grid(method: Callable[[], dict[str, object]]) -> float:
    import search

    scores, seconds = timed(search.scores, registered(method))
    assert close(scores, json.loads(SCORES.read_text())), scores
    return seconds


def main() -> None:
    tool = importlib.import_module(f"with_{sys.argv[1]}").Tool()
    with open(3, "w") as answers:
        for line in sys.stdin:
            step, method, *args = line.split()
            seconds = globals()[step](getattr(tool, method), *args)
            print(seconds, file=answers, flush=True)


if __name__ == "__main__":
    main()
