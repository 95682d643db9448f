"""Ray: remote functions, with references for large values."""

import socket
from pathlib import Path

import ray

import arrays
import work

double = ray.remote(work.double)
pause = ray.remote(work.pause)
infer = ray.remote(work.infer)
make = ray.remote(work.make)
combine = ray.remote(work.combine)
digest = ray.remote(work.digest)
nap = ray.remote(work.nap)

warm = ray.remote(arrays.warm)
block = ray.remote(arrays.block)
add = ray.remote(arrays.add)
total = ray.remote(arrays.total)
row_total = ray.remote(arrays.row_total)

on_head = ray.remote(num_cpus=0, resources={f"node:{work.HEAD}": 0.01})


def pause_all(inputs: range) -> list[int]:
    return list(ray.get([pause.remote(x) for x in inputs]))


pause_all_on_head = on_head(pause_all)


class Tool:
    def __init__(self) -> None:
        here = socket.gethostbyname(socket.gethostname())
        ray.init(
            address=f"{work.HEAD}:6379",
            _node_ip_address=here,
            log_to_driver=False,
        )
        self.stored: dict[Path, ray.ObjectRef] = {}

    def ready(self) -> bool:
        return bool(ray.cluster_resources().get("CPU") == work.WORKERS)

    def call(self, inputs: range) -> list[int]:
        return list(ray.get([double.remote(x) for x in inputs]))

    def infer(self, inputs: range) -> list[int]:
        return list(ray.get([infer.remote(x) for x in inputs]))

    def pause(self, inputs: range) -> list[int]:
        return list(ray.get([pause.remote(x) for x in inputs]))

    def pause_from_head(self, inputs: range) -> list[int]:
        """Moves the loop near the workers, as Ray's jobs do."""
        return list(ray.get(pause_all_on_head.remote(inputs)))

    def pipeline(self) -> list[int]:
        parts = [make.remote(i) for i in range(work.PARTS)]
        pairs = zip(parts[::2], parts[1::2])
        return list(ray.get([combine.remote(a, b) for a, b in pairs]))

    def digest(self, algorithm: str, files: list[Path]) -> list[str]:
        if not self.stored:
            self.stored = {f: ray.put(f.read_bytes()) for f in files}

        digests = [digest.remote(algorithm, self.stored[f]) for f in files]
        return list(ray.get(digests))

    def nap(self, slow_host: str, count: int) -> list[str]:
        return list(ray.get([nap.remote(slow_host) for _ in range(count)]))

    def warm(self, inputs: range) -> list[int]:
        return list(ray.get([warm.remote(x) for x in inputs]))

    def share(self, array: arrays.Array, rows: range) -> list[float]:
        shared = ray.put(array)
        return list(ray.get([row_total.remote(shared, row) for row in rows]))

    def blocks(self, seeds: range) -> list[arrays.Array]:
        return list(ray.get([block.remote(seed) for seed in seeds]))

    def graph(self, seeds: range) -> float:
        root = arrays.tree(add.remote, [block.remote(seed) for seed in seeds])
        return float(ray.get(total.remote(root)))

    def backend(self) -> dict[str, object]:
        from ray.util.joblib import register_ray

        register_ray()
        return {"backend": "ray", "ray_remote_args": {"num_cpus": 1}}
