"""The Executor: its options, and the methods of concurrent.futures."""

from __future__ import annotations

import concurrent.futures
import contextlib
import itertools
import os
import pickle
import sys
import weakref
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import Future
from pathlib import Path
from typing import Any, Callable, TypeVar, Union

from ._bridge import Bridge
from ._dispatch import Dispatcher
from ._modules import Modules
from ._pickling import Codec
from ._spool import File, Spool
from ._worker import SETTINGS, run_chunk

ENTRY = Path(__file__).with_name("_scagent_entry.py")

T = TypeVar("T")
Paths = Union[str, os.PathLike[str], Iterable[Union[str, os.PathLike[str]]]]
Pairs = Union[Mapping[str, object], Iterable[str], None]


class Executor(concurrent.futures.Executor):
    """Makes calls on the workers of a pool, in processes that stay warm.

    The methods and futures behave as those of ProcessPoolExecutor. The
    constructor raises BrokenPool if it finds no agent or no fitting worker.

    Args:
        inputs: files, directories and globs for the work directory.
        setup: a shell line that each worker runs once. Its .venv is used.
        setup_inputs: the files that the setup sees. Default: the inputs.
        image: a container image in which the calls run.
        where: a query that selects workers, such as "facts.cpus >= 8".
        need: resources that each call holds, such as {"gpu": 1}.
        env: environment variables of the calls.
        retry: how often a call is repeated if it raises, crashes or times out.
        timeout: the seconds after which a running call is stopped.
        max_workers: how many calls may run at once. Default: all slots.
        initializer: runs in each process before its first call.
        initargs: the arguments of the initializer.
        addr: the address of the agent's API.
        join: addresses of the pool, if no agent runs on this host.
        local: use a private agent on this host instead of a pool.
        allow_token_workers: also use hosts that have only a worker token.
            Their results are pickles, which can run code on this host.
    """

    def __init__(
        self,
        *,
        inputs: Paths = (),
        setup: str | None = None,
        setup_inputs: Paths = (),
        image: str | None = None,
        where: str | None = None,
        need: Pairs = None,
        env: Pairs = None,
        retry: int = 0,
        timeout: float | None = None,
        max_workers: int | None = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        addr: str | None = None,
        join: Iterable[str] = (),
        local: bool = False,
        allow_token_workers: bool = False,
    ) -> None:
        if max_workers is not None and max_workers <= 0:
            raise ValueError("max_workers must be greater than 0")
        if timeout is not None and timeout <= 0:
            raise ValueError("timeout must be greater than 0")
        if retry < 0:
            raise ValueError("retry must not be negative")
        if initializer is not None and not callable(initializer):
            raise TypeError("initializer must be a callable")

        options = {
            "py": f"{ENTRY}:call",
            "interpreter-version": "%d.%d" % sys.version_info[:2],
            "name": _job_name(),
            "in": inputs,
            "setup": setup,
            "setup-in": setup_inputs,
            "image": image,
            "where": where,
            "need": need,
            "env": env,
            "retry": retry,
            "timeout": timeout and f"{timeout:f}s",
            "j": max_workers,
            "addr": addr,
            "join": join,
            "local": local,
            "trusted": not allow_token_workers,
        }

        spool = Spool()
        try:
            self._codec = Codec(spool, Modules())
            segments: list[str] = []
            files: set[File] = set()
            if initializer is not None:
                segments, files = self._codec.encode(
                    initializer, tuple(initargs), {}
                )
            bridge = Bridge(_flags(options), _environment(local))
        except BaseException:
            spool.close()
            raise

        self._dispatcher = Dispatcher(bridge, spool, self._codec, max_workers)
        weakref.finalize(self, self._dispatcher.close)

        # The id keeps the processes of this executor apart from all others.
        settings = {
            "id": os.urandom(16),
            "initializer": segments,
            "retry": retry,
        }
        stored = spool.store([pickle.dumps(settings)])
        self._dispatcher.share(stored, SETTINGS)
        for file in files:
            self._dispatcher.share(file, file)
        self._shared_files = files

    @property
    def _max_workers(self) -> int:
        """How many calls can run at once. Dask reads this name."""
        return self._dispatcher.window.workers()

    def submit(
        self, fn: Callable[..., T], /, *args: Any, **kwargs: Any
    ) -> Future[T]:
        """Schedules fn(*args, **kwargs), with the values they have now."""
        self._dispatcher.check_open()
        try:
            segments, files = self._codec.encode(fn, args, kwargs)
        except Exception as error:
            failed: Future[T] = Future()
            failed.set_exception(error)
            return failed

        return self._dispatcher.submit(segments, files - self._shared_files)

    def map(
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        **options: Any,
    ) -> Iterator[T]:
        """Schedules fn for all items, and yields the results in order.

        One task makes chunksize calls. The timeout counts from now. Further
        options are those of the base class, such as buffersize in Python 3.14.
        """
        if chunksize < 1:
            raise ValueError("chunksize must be >= 1.")

        # If fn cannot be pickled, its futures report that.
        with contextlib.suppress(Exception):
            fn = self._codec.freeze(fn)

        options["timeout"] = timeout
        if chunksize == 1:
            return super().map(fn, *iterables, **options)

        rows = zip(*iterables)
        chunks = iter(lambda: list(itertools.islice(rows, chunksize)), [])
        functions = itertools.repeat(fn)
        results = super().map(run_chunk, functions, chunks, **options)
        return (result for chunk in results for result in chunk)

    def shutdown(
        self, wait: bool = True, *, cancel_futures: bool = False
    ) -> None:
        """Accepts no more calls. The job ends after the last open one."""
        self._dispatcher.close()
        if cancel_futures:
            self._dispatcher.cancel_pending()
        if wait:
            self._dispatcher.wait()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if isinstance(error, KeyboardInterrupt):
            self._dispatcher.stop()
        self.shutdown()


def _job_name() -> str:
    script = getattr(sys.modules["__main__"], "__file__", None) or ""
    return f"python {Path(script).name}".strip()


def _environment(local: bool) -> dict[str, str]:
    """Lets a private agent find the caller's Python, with its packages."""
    environment = dict(os.environ)
    if local:
        directories = os.path.dirname(sys.executable), *os.get_exec_path()
        environment["PATH"] = os.pathsep.join(directories)
    return environment


def _flags(options: Mapping[str, Any]) -> list[str]:
    flags = []
    for name, value in options.items():
        if not value:
            continue

        if isinstance(value, Mapping):
            flags += [f"-{name}={key}={item}" for key, item in value.items()]
        elif isinstance(value, Iterable) and not isinstance(value, str):
            flags += [f"-{name}={os.fspath(item)}" for item in value]
        else:
            flags.append(f"-{name}" if value is True else f"-{name}={value}")
    return flags
