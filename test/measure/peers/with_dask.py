"""Dask: futures, with scattered data."""

from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TypeVar

from distributed import Client, Future

import arrays
import work

T = TypeVar("T")


class Tool:
    def __init__(self) -> None:
        self.client = Client(f"tcp://{work.HEAD}:8786", timeout=120)
        self.stored: dict[Path, Future] = {}

    def map(self, func: Callable[..., T], *args: Sequence[object]) -> list[T]:
        # pure=False keeps Dask from reusing results.
        futures = self.client.map(func, *args, pure=False)
        return list(self.client.gather(futures))

    def ready(self) -> bool:
        return len(self.client.nthreads()) == work.WORKERS

    def call(self, inputs: range) -> list[int]:
        return self.map(work.double, inputs)

    def infer(self, inputs: range) -> list[int]:
        return self.map(work.infer, inputs)

    def pause(self, inputs: range) -> list[int]:
        return self.map(work.pause, inputs)

    def pipeline(self) -> list[int]:
        parts = self.client.map(work.make, range(work.PARTS), pure=False)
        sizes = self.client.map(work.combine, parts[::2], parts[1::2])
        return list(self.client.gather(sizes))

    def digest(self, algorithm: str, files: list[Path]) -> list[str]:
        if not self.stored:
            contents = self.client.scatter([f.read_bytes() for f in files])
            self.stored = dict(zip(files, contents))

        submit = partial(self.client.submit, work.digest, algorithm)
        futures = [submit(self.stored[f]) for f in files]
        return list(self.client.gather(futures))

    def nap(self, slow_host: str, count: int) -> list[str]:
        return self.map(work.nap, [slow_host] * count)

    def warm(self, inputs: range) -> list[int]:
        return self.map(arrays.warm, inputs)

    def share(self, array: arrays.Array, rows: range) -> list[float]:
        # A broadcast would fight with the memory manager, which drops copies.
        shared = self.client.scatter(array)
        return self.map(arrays.row_total, [shared] * len(rows), rows)

    def blocks(self, seeds: range) -> list[arrays.Array]:
        return self.map(arrays.block, seeds)

    def graph(self, seeds: range) -> float:
        root = arrays.tree(
            partial(self.client.submit, arrays.add),
            self.client.map(arrays.block, seeds, pure=False),
        )
        return float(self.client.submit(arrays.total, root).result())

    def backend(self) -> dict[str, object]:
        return {"backend": "dask"}  # it scatters large arguments itself
