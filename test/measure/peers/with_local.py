"""One host without a pool: three executors, each with a process for each core.

The first call imports and starts one.
"""

import multiprocessing
from concurrent.futures import Executor, ProcessPoolExecutor
from functools import cache

import work


@cache
def executor(name: str) -> Executor:
    if name == "scagent":
        import scagent

        return scagent.Executor(local=True)
    if name == "loky":
        from joblib.externals import loky

        reusable: Executor = loky.get_reusable_executor()
        return reusable
    return ProcessPoolExecutor()


class Tool:
    def scagent(self, inputs: range) -> list[int]:
        return list(executor("scagent").map(work.double, inputs))

    def loky(self, inputs: range) -> list[int]:
        return list(executor("loky").map(work.double, inputs))

    def processes(self, inputs: range) -> list[int]:
        return list(executor("processes").map(work.double, inputs))

    def standard_pool(self, inputs: range) -> list[int]:
        with multiprocessing.Pool() as pool:
            return pool.map(work.double, inputs)

    def scagent_pool(self, inputs: range) -> list[int]:
        import scagent

        with scagent.Pool(local=True) as pool:
            return pool.map(work.double, inputs)
