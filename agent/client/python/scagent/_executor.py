"""The Executor: its options, and the methods of concurrent.futures."""

from __future__ import annotations

import functools
import os
import pickle
import sys
import weakref
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Callable, Union

from ._bridge import Bridge
from ._dispatch import Dispatcher
from ._graph import Graph
from ._modules import Modules
from ._pickling import Codec
from ._spool import File, Spool
from ._submitter import Submitter
from ._worker import SETTINGS

ENTRY = Path(__file__).with_name("_scagent_entry.py")

Paths = Union[str, os.PathLike[str], Iterable[Union[str, os.PathLike[str]]]]
Pairs = Union[Mapping[str, object], Iterable[str], None]


class Executor(Submitter):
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
        options["results"] = spool.dir
        try:
            codec = Codec(spool, Modules())
            segments: list[str] = []
            files: set[File] = set()
            if initializer is not None:
                pickled = codec.encode(initializer, tuple(initargs), {})
                segments, files = pickled.segments, pickled.files
            bridge = Bridge(_flags(options), _environment(local))
        except BaseException:
            spool.close()
            raise

        dispatcher = Dispatcher(bridge, spool, codec, max_workers)
        super().__init__(Graph(dispatcher), lazy=False)
        self._may_group = not retry and timeout is None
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

    @property
    def _max_workers(self) -> int:
        """How many calls can run at once. Dask reads this name."""
        return self._dispatcher.window.workers()

    def put(self, value: object) -> Any:
        """Pickles a value once. As an argument, the result stands for it."""
        self._dispatcher.check_open()
        return self._dispatcher.codec.pickle(value)

    def options(self, *, lazy: bool = False) -> Submitter:
        """Returns an object with submit and map, whose calls have options.

        Args:
            lazy: a large result stays on its worker until result() asks for
                it, or the future is dropped.
        """
        return _View(self, lazy)

    @property
    def get(self) -> Callable[..., Any]:
        """A scheduler for Dask, whose intermediate results stay on workers."""
        from . import _dask

        _dask.prefer_task_shuffle()  # Dask decides before it calls get
        return functools.partial(_dask.get, self.options(lazy=True))

    def shutdown(
        self, wait: bool = True, *, cancel_futures: bool = False
    ) -> None:
        """Accepts no more calls. The job ends after the last open one."""
        self._dispatcher.close()
        if cancel_futures:
            self._dispatcher.cancel_pending()
        if wait and not self._graph.is_own_thread():
            self._dispatcher.wait()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if isinstance(error, KeyboardInterrupt):
            self._dispatcher.stop()
        self.shutdown()


class _View(Submitter):
    """Submits with options, and keeps its executor open."""

    def __init__(self, executor: Executor, lazy: bool) -> None:
        super().__init__(executor._graph, lazy)
        self._executor = executor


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
