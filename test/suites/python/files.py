"""Programs whose libraries read and write files. run.sh starts a copy.

Each runs once in this process and once on the pool, in a directory of its
own, and must return the same.
"""

from __future__ import annotations

import contextlib
import importlib.util
import os
import sys
import warnings
from pathlib import Path
from typing import Any

import dask
import joblib
import numpy

import scagent

KERNEL = """\
import numba

@numba.njit(cache=True)
def square(x):
    return x * x

def run(x):
    return square(x)
"""


def zarr(here: Path, _: Any) -> object:
    import xarray  # type: ignore

    values = numpy.arange(400.0).reshape(20, 20)
    data = xarray.Dataset({"t": (("x", "y"), values)})
    data.to_zarr(here / "in.zarr", encoding={"t": {"chunks": (5, 10)}})

    opened = xarray.open_zarr(here / "in.zarr")
    (opened * 2).to_zarr(here / "out.zarr")
    written = xarray.open_zarr(here / "out.zarr", chunks=None)
    return float(opened.t.sum()), written.t.values.tolist()


def parquet(here: Path, _: Any) -> object:
    import dask.dataframe
    import pandas  # type: ignore

    (here / "in").mkdir()
    for part in range(4):
        frame = pandas.DataFrame({"k": [0, 1, 2] * 10, "v": part})
        frame.to_parquet(here / f"in/{part}.parquet")

    table = dask.dataframe.read_parquet(here / "in")
    table.assign(w=table.v * 2).to_parquet(
        here / "out", partition_on="k", write_metadata_file=True
    )
    written = pandas.read_parquet(here / "out")
    return int(table.v.sum().compute()), sorted(written.w)


def figures(here: Path, each: Any) -> object:
    def draw(power: int) -> None:
        from matplotlib import pyplot  # type: ignore

        pyplot.figure().gca().plot(numpy.arange(5) ** power)
        pyplot.savefig(here / f"{power}.png")

    list(each(draw, range(4)))
    return [file.read_bytes() for file in sorted(here.iterdir())]


def cube(x: int) -> int:
    return x**3


def memory(here: Path, _: Any) -> object:
    cached = joblib.Memory(here, verbose=0).cache(cube)
    calls = [joblib.delayed(cached)(x) for x in range(8)]

    rounds = [joblib.Parallel(n_jobs=2)(calls) for _ in range(2)]
    return rounds, [cached.check_call_in_cache(x) for x in range(8)]


def compiled(_: Path, each: Any) -> object:
    return list(each(importlib.import_module("kernel").run, range(4)))


def run(program: Any, pool: scagent.Executor | None) -> object:
    here = Path("pool" if pool else "local", program.__name__)
    here.mkdir(parents=True, exist_ok=True)

    with contextlib.ExitStack() as stack:
        backend = "scagent" if pool else "threading"
        stack.enter_context(joblib.parallel_backend(backend))
        stack.enter_context(dask.config.set(scheduler=pool and pool.get))
        result = program(here, pool.map if pool else map)
    return result


def compare(program: Any, pool: scagent.Executor) -> None:
    got = run(program, pool)
    want = run(program, None)
    if got != want:
        sys.exit(f"{program.__name__} = {got!r:.300}, want {want!r:.300}")
    print(f"{program.__name__}: as here")


def main() -> None:
    warnings.filterwarnings("ignore", "Consolidated metadata")
    os.chdir(Path(__file__).parent)
    Path("kernel.py").write_text(KERNEL)
    scagent.register_joblib(project=True)

    programs: list[Any] = [zarr, figures, memory, compiled]
    if importlib.util.find_spec("pyarrow"):
        programs.append(parquet)
    else:
        print("parquet: SKIPPED, because this Python lacks pyarrow")

    with scagent.Executor(project=True) as pool:
        for program in programs:
            compare(program, pool)
        assert "store" not in pool._codec.notices._topics

    with scagent.Executor() as pool:
        compare(compiled, pool)


if __name__ == "__main__":
    main()
