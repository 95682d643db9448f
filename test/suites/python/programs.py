"""programs.py NAME: runs a program locally and on the pool. See run.sh."""

import asyncio
import sys
from concurrent.futures import Executor, ThreadPoolExecutor
from typing import Any

import project
import scagent


def grid_search(on_pool: bool) -> object:
    import joblib
    from sklearn.datasets import load_digits  # type: ignore
    from sklearn.model_selection import GridSearchCV  # type: ignore
    from sklearn.pipeline import make_pipeline  # type: ignore
    from sklearn.preprocessing import FunctionTransformer  # type: ignore
    from sklearn.svm import SVC  # type: ignore

    model = make_pipeline(FunctionTransformer(project.root), SVC())
    search = GridSearchCV(model, {"svc__C": [0.3, 1, 3, 10]}, cv=3, n_jobs=-1)

    scagent.register_joblib()
    with joblib.parallel_backend("scagent" if on_pool else "threading"):
        search.fit(*load_digits(return_X_y=True))
    return search.best_params_, search.cv_results_["mean_test_score"].tolist()


def event_loop(on_pool: bool) -> object:
    async def gather(pool: Executor) -> object:
        run = asyncio.get_running_loop().run_in_executor
        calls = [run(pool, lambda x: -project.root(x), i) for i in range(60)]
        return await asyncio.gather(*calls)

    with executor(on_pool) as pool:
        return asyncio.run(gather(pool))


def task_graph(on_pool: bool) -> object:
    import dask.array

    numbers = dask.array.arange(360_000).reshape(600, 600).rechunk(120)
    roots = numbers.map_blocks(lambda block: project.root(block))

    with executor(on_pool) as pool:
        return dask.compute((roots - roots.T).std(), scheduler=pool)


def array_product(on_pool: bool) -> object:
    import dask.array

    numbers = dask.array.arange(1_440_000.0).reshape(1200, 1200).rechunk(300)
    held = numbers.map_blocks(project.intermediate, dtype=float)

    # All blocks exist before the first root, which kills a worker.
    roots = (held - held.min()).map_blocks(project.root, dtype=float).round()
    return compute_lazily(roots @ held, on_pool).sum(axis=0).tolist()


def group_by(on_pool: bool) -> object:
    import dask.array
    import dask.dataframe

    numbers = dask.array.arange(1_200_000.0, chunks=100_000)
    table = dask.dataframe.from_dask_array(numbers, columns=["x"])
    held = table.map_partitions(project.intermediate)

    roots = (held.x - held.x.min()).map_partitions(project.root).round()
    sums = held.assign(root=roots).groupby("root").x.sum(split_out=3)
    return compute_lazily(sums, on_pool).to_dict()


def compute_lazily(collection: Any, on_pool: bool) -> Any:
    if not on_pool:
        return collection.compute(scheduler="threads")

    with scagent.Executor() as pool:
        return collection.compute(scheduler=pool.get)


def executor(on_pool: bool) -> Executor:
    return scagent.Executor() if on_pool else ThreadPoolExecutor()


def main(name: str) -> None:
    want = globals()[name](on_pool=False)
    got = globals()[name](on_pool=True)
    if got != want:
        sys.exit(f"{name} on the pool = {got}, want {want}")
    print(f"{name}: the pool gives the results of a local run")


if __name__ == "__main__":
    main(sys.argv[1])
