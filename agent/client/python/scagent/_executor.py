"""The Executor: its options, and the methods of concurrent.futures."""

from __future__ import annotations

import functools
import itertools
import os
import pickle
import sys
import weakref
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Callable

from ._bridge import Bridge
from ._dask_cluster import Cluster
from ._dispatch import Dispatcher
from ._graph import Graph
from ._iterables import are_passive
from ._job import Job, hand_over, label_of
from ._modules import Modules
from ._options import (
    Pairs,
    Paths,
    call_options,
    check_count,
    check_limits,
    flags_of,
    split_flags,
    thread_limit,
    values_of,
    words_of,
)
from ._outside import OutsidePaths
from ._pickling import Codec
from ._program import command_line, running_script
from ._project import Choice, Project, project_of
from ._repeats import freeze_repeated
from ._script import check_guard
from ._script_source import read_script
from ._spool import File, Spool
from ._submitter import Submitter, View
from ._variables import Variables, former_variables, names_set_by
from ._worker import SETTINGS

ENTRY = Path(__file__).with_name("_scagent_entry.py")


class Executor(Submitter):
    """Runs calls on the workers of a pool, in long-lived processes.

    Its methods and futures behave like ProcessPoolExecutor's. The constructor
    raises BrokenPool if it finds no agent or no matching worker.

    Args:
        max_workers: how many calls may run at once. Default: all slots.
        mp_context: ignored.
        initializer: runs in each process before its first call.
        initargs: the arguments of the initializer.
        max_tasks_per_child: replace each process after this many calls.
        project: a directory, or True for the current one. Each call runs in a
            copy of it, with your environment variables. The call's changes to
            files are copied back.
        import_main: run the script's top-level code in each process first,
            like the spawn start method. The script needs a __main__ guard.
        environment: "mine" uploads this process's installed packages, and its
            Python too if that is relocatable.
        interpreter: the Python to use on workers, such as "env/bin/python".
        outputs: glob patterns for the files to download after each call.
        inputs: files, directories and globs to upload to the work directory.
        setup: a shell command that each worker runs once. If it creates .venv,
            calls use that environment.
        setup_inputs: the files that the setup sees. Default: the inputs.
        image: a container image to run the calls in, or "mine" for a snapshot
            of this host's software, including this Python.
        where: a query that selects workers, such as "facts.cpus >= 8".
        need: resources to reserve for each call, such as {"gpu": 1}.
        env: environment variables for the calls.
        inherit_env: False sends a project's calls only the variables that the
            script has set. Default: True, unless the pool is open.
        host_home: set HOME to the real home directory of the user who runs the
            calls, instead of the work directory.
        retry: how many times to retry a call that raises, crashes or times
            out.
        timeout: stop a running call after this many seconds.
        slots: how many slots each call occupies, and how many threads
            numerical libraries may use.
        flags: extra flags of `scagent map`, such as ["-hedge"].
        addr: the address of the agent's API.
        join: addresses of pool members, used if no agent runs on this host.
        local: use a private agent on this host instead of a pool.
        allow_token_workers: also use hosts that have only a worker token.
            Their results are pickles, which can run code on this host.
    """

    # Whether calls behave as in joblib's own backend. Each then gets the
    # script's globals afresh, and none sees its changes to other modules.
    _is_like_loky = False

    def __init__(
        self,
        max_workers: int | None = None,
        mp_context: object = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        *,
        max_tasks_per_child: int | None = None,
        project: Choice = False,
        import_main: bool = False,
        environment: str | None = None,
        interpreter: str | None = None,
        outputs: Paths = (),
        inputs: Paths = (),
        setup: str | None = None,
        setup_inputs: Paths = (),
        image: str | None = None,
        where: str | None = None,
        need: Pairs = None,
        env: Pairs = None,
        inherit_env: bool | None = None,
        host_home: bool = False,
        retry: int = 0,
        timeout: float | None = None,
        slots: int | None = None,
        flags: Iterable[object] = (),
        addr: str | None = None,
        join: Iterable[str] = (),
        local: bool = False,
        allow_token_workers: bool = False,
    ) -> None:
        check_guard()
        if max_workers is not None and max_workers <= 0:
            raise ValueError("max_workers must be greater than 0")
        if initializer is not None and not callable(initializer):
            raise TypeError("initializer must be a callable")
        check_count("max_tasks_per_child", max_tasks_per_child)
        check_limits(slots, timeout, retry)
        further = split_flags(flags)
        if values_of(further, "project", "project-root"):
            raise ValueError("Pass project= instead of -project in flags.")
        self._project = project_of(project)

        options: dict[str, Any] = {
            "py": f"{ENTRY}:call",
            "interpreter-version": "%d.%d" % sys.version_info[:2],
            "name": _job_name(),
            "project-root": self._project and self._project.root,
            "exclude": [],
            "in": inputs,
            "out": outputs,
            "interpreter": interpreter or _own_python(image, setup),
            "slots": slots,
            "setup": setup,
            "setup-in": setup_inputs,
            "image": image,
            "where": where,
            "need": need,
            "env": env,
            "inherit-env": "false" if inherit_env is False else inherit_env,
            "host-home": bool(host_home),
            "retry": retry,
            "timeout": timeout and f"{timeout:f}s",
            "j": max_workers,
            "addr": addr,
            "join": join,
            "local": local,
            # Only an explicit "false" releases secret variables.
            "trusted": "false" if allow_token_workers else True,
        }

        bridge = None
        spool = Spool()
        options["results"] = spool.dir
        try:
            codec = Codec(spool, Modules(self._project))
            if self._project:
                self._project.exclude(spool.dir, options)

            remedy = ""
            if environment is not None:
                # Imported late, so that worker processes start faster.
                from ._environment import add_environment

                remedy = add_environment(
                    environment, options, further, spool.dir, codec
                )

            # With local=True, calls share this disk, so paths outside the
            # project need no warning.
            if self._project and not local:
                mounts = values_of(further, "mount")
                codec.outside = OutsidePaths(
                    self._project, mounts, codec.notices
                )

            if import_main:
                codec.script = read_script(codec.modules)

            codec.settings.refresh()
            words = flags_of(options) + further
            given = values_of(words, "env", "secret-env")
            with codec.notices.reading_image(image):
                bridge = _connect(words, self._project, local, remedy)

            steps: list[object] = []
            files: set[File] = set()
            if (script := running_script()) and not self._is_like_loky:
                from ._replay_plan import Plan  # slow to import

                # With local=True, calls inherit the credentials anyway.
                names = None if local else bridge.ready.get("credentials", [])
                plan = Plan(codec, script, initializer, names, given)
                steps.extend(plan.steps)
                files.update(plan.files)

            segments: list[str] = []
            if initializer is not None and not _sets_lock_of_tqdm(initializer):
                pickled = codec.encode(initializer, tuple(initargs), {})
                segments = pickled.segments
                files.update(pickled.files)
        except BaseException:
            if bridge:
                bridge.close()
            spool.close()
            raise

        self._inputs = values_of(words, "in", "setup-in")
        self._lacks_path = "lacks_path" in bridge.ready
        self._hash_seed = bridge.ready.get("hash_seed", "1")
        self._emptied: list[str] = bridge.ready.get("emptied", [])

        variables = Variables(
            given=names_set_by(given),
            inherited=dict(os.environ) if local else {},
        )

        dispatcher = Dispatcher(bridge, spool, codec, max_workers, variables)
        super().__init__(Graph(dispatcher), False, thread_limit(slots))
        self._may_group = not (retry or timeout or outputs or further)
        needs_agent_per_call = bool(self._project or max_tasks_per_child)
        self._may_chunk = self._may_group and not needs_agent_per_call
        self._place: dict[str, Any] = {
            "addr": addr,
            "join": join,
            "allow_token_workers": allow_token_workers,
        }
        weakref.finalize(self, self._dispatcher.close)

        # The random id keeps other executors from reusing this one's worker
        # processes.
        self._settings = {
            "id": os.urandom(16),
            "argv": command_line(),  # in a file, to stay out of logs and lists
            "script": codec.script,
            "steps": steps,
            "initializer": segments,
            "calls": max_tasks_per_child,
            "activates": bool(interpreter),
            "expects_own_python": bool(setup and not interpreter),
            "project": bool(self._project),
            "like_loky": self._is_like_loky,
            "detached": False,
        }
        stored = spool.store([pickle.dumps(self._settings)])
        self._dispatcher.share(stored, SETTINGS)
        for file in files:
            self._dispatcher.share(file, file)

    @property
    def _max_workers(self) -> int:
        """How many calls can run at once. Dask reads this name."""
        return self._dispatcher.window.workers()

    def put(self, value: object) -> Any:
        """Pickles a value once, and returns a handle to pass to calls.

        A call that gets the handle as an argument receives the value.
        """
        self._dispatcher.check_open()
        return self._dispatcher.codec.pickle(value)

    def options(
        self,
        *,
        need: Pairs = None,
        slots: int | None = None,
        timeout: float | None = None,
        retry: int | None = None,
        outputs: Paths | None = None,
        lazy: bool = False,
    ) -> Submitter:
        """Returns an object whose submit and map use different options.

        The options given here override the executor's. With lazy=True, a large
        result stays on its worker until result() downloads it or the future is
        garbage collected.
        """
        about = call_options(need, slots, timeout, retry)
        if outputs is not None:
            about["outputs"] = words_of(outputs)
        return View(self, lazy, about)

    def detach(self, fn: Callable[..., Any], *iterables: Iterable[Any]) -> Job:
        """Maps fn over the iterables as a job that outlives this process."""
        self._dispatcher.check_open()
        self._codec.settings.refresh()
        about = self._describe(fn)

        # Pickle fn and repeated arguments just once, unless an iterable (such
        # as a generator) could change them between two items.
        rows, arguments = itertools.tee(zip(*iterables))
        if are_passive(iterables):
            fn = self._codec.freeze_any(fn, is_constant=True)
            arguments = freeze_repeated(arguments, self._codec)

        calls = [
            (label_of(about["function"], row), self._codec.encode(fn, a, {}))
            for row, a in zip(rows, arguments)
        ]

        settings = pickle.dumps({**self._settings, "detached": True})
        inputs = self._dispatcher.shared_inputs()
        inputs[SETTINGS] = self._dispatcher.spool.store([settings])

        with self._codec.notices.waiting("submitting the job"):
            run = hand_over(self._dispatcher, about, inputs, calls)

        job = Job(run, **self._place)
        job._decoder.originals.update(self._codec.originals)
        job._project = self._project.top if self._project else None
        return job

    @property
    def get(self) -> Callable[..., Any]:
        """A Dask scheduler that keeps intermediate results on workers."""
        from . import _dask

        _dask.prefer_task_shuffle()  # Dask picks a method before it calls get
        return functools.partial(_dask.get, self._for_dask())

    def _submit_for_dask(self, fn: object, *args: Any) -> Any:
        from . import _dask

        return _dask.submit_batch(self._for_dask(), fn, *args)

    def _for_dask(self) -> Cluster:
        return Cluster(
            submitter=self,
            hash_seed=self._hash_seed,
            inputs=self._inputs,
            project=self._project,
            emptied=self._emptied,
            lacks_path=self._lacks_path,
        )

    def shutdown(
        self, wait: bool = True, *, cancel_futures: bool = False
    ) -> None:
        """Stops accepting calls. The job ends once the last one finishes."""
        self._dispatcher.close()
        if cancel_futures:
            self._dispatcher.cancel_pending()
        if wait and not self._graph.is_own_thread():
            self._dispatcher.wait()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if isinstance(error, KeyboardInterrupt):
            self._dispatcher.stop()
        self.shutdown()
        self._dispatcher.unread.end_block(error)


def _sets_lock_of_tqdm(initializer: object) -> bool:
    """Reports whether the initializer is tqdm.set_lock, which is skipped.

    That lock guards the terminal, and only the caller writes to the terminal.
    """
    tqdm = getattr(sys.modules.get("tqdm.std"), "tqdm", None)
    function = getattr(initializer, "__func__", None)
    return tqdm is not None and function is tqdm.set_lock.__func__


def _own_python(image: str | None, setup: str | None) -> str | None:
    """Returns this Python's path for image="mine" without a setup, or None.

    The image contains this Python, but a setup may install another.
    """
    is_mine = image == "mine" and not os.path.isfile(image)
    return sys.executable if is_mine and not setup else None


def _job_name() -> str:
    script = getattr(sys.modules["__main__"], "__file__", None) or ""
    return f"python {Path(script).name}".strip()


def _connect(
    flags: list[str], project: Project | None, local: bool, remedy: str
) -> Bridge:
    """Starts the bridge. remedy is the hint to show if no worker matches."""
    variables = dict(os.environ)
    if project:
        project.adapt(variables)
    if not local:
        variables |= former_variables()

    # Put the caller's Python first in PATH, as it has the caller's packages.
    # It may be inside the project.
    if local or project:
        programs = os.get_exec_path(variables)
        programs.insert(0, os.path.dirname(sys.executable))
        variables["PATH"] = os.pathsep.join(programs)

    start = project.start if project else None
    return Bridge(flags, variables, start, remedy)
