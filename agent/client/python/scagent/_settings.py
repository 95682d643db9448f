"""Copies a script's Python and library settings to worker processes.

The caller sends the settings that differ from their defaults. A worker process
applies a setting only when the caller's value changes, so it keeps a value
that an initializer or a call has set.

Don't add to the table of libraries: _replay covers all other settings.
"""

from __future__ import annotations

import contextlib
import functools
import os
import pickle
import sys
import threading
import warnings
from collections.abc import Iterator, Mapping
from typing import Any, Callable, NamedTuple

import cloudpickle

from . import _filters, _records, _referents
from ._imports import after_import

Values = dict[str, Any]


class Library(NamedTuple):
    """How to access one library's settings.

    read returns all of a module's settings, and write sets one. pack returns
    the object to pickle for a setting's name and value; see _referents.
    """

    read: Callable[[Any], Mapping[str, Any]]
    write: Callable[[Any, str, Any], object]
    defaults: Callable[[Any], Mapping[str, Any]]
    is_per_thread: bool = False
    pack: Callable[[str, Any], object] = lambda _, value: value


DECIMAL = {
    "prec": 28,
    "rounding": "ROUND_HALF_EVEN",
    "Emin": -999999,
    "Emax": 999999,
    "capitals": 1,
    "clamp": 0,
    "traps": {"DivisionByZero", "InvalidOperation", "Overflow"},
}


def _read_decimal(decimal: Any) -> Values:
    context = decimal.getcontext()
    values = {name: getattr(context, name) for name in DECIMAL}
    values["traps"] = {s.__name__ for s, on in context.traps.items() if on}
    return values


def _write_decimal(decimal: Any, name: str, value: Any) -> None:
    context = decimal.getcontext()
    if name == "traps":
        value = {s: s.__name__ in value for s in context.traps}
    setattr(context, name, value)


DISABLED = "logging.disable"


def _read_levels(module: Any) -> Values:
    manager = module.root.manager
    levels = {"": module.root.level, DISABLED: manager.disable}
    for name, logger in list(manager.loggerDict.items()):
        if getattr(logger, "level", 0):
            levels[name] = logger.level
    return levels


def _write_level(module: Any, name: str, level: int | None) -> None:
    if name == DISABLED:
        module.disable(level)
    else:
        module.getLogger(name).setLevel(level or module.NOTSET)


NUMPY_ERRORS = {
    "divide": "warn",
    "over": "warn",
    "under": "ignore",
    "invalid": "warn",
}
NUMPY_PRINTING = {
    "precision": 8,
    "threshold": 1000,
    "edgeitems": 3,
    "linewidth": 75,
    "suppress": False,
    "nanstr": "nan",
    "infstr": "inf",
    "sign": "-",
    "floatmode": "maxprec",
    "legacy": False,
    "formatter": None,  # it is last, because each other option resets it
}


def _read_numpy(numpy: Any) -> Values:
    printing = numpy.get_printoptions()
    return {**numpy.geterr(), **{n: printing[n] for n in NUMPY_PRINTING}}


def _write_numpy(numpy: Any, name: str, value: Any) -> None:
    setter = numpy.seterr if name in NUMPY_ERRORS else numpy.set_printoptions
    setter(**{name: value})


def _read_pandas(pandas: Any) -> Values:
    """Reads pandas' internal table, as get_option warns of deprecations."""
    values = {}
    groups = [("", pandas._config.config._global_config)]
    for prefix, group in groups:
        for name, value in group.items():
            if type(value) is dict:
                groups.append((f"{prefix}{name}.", value))
            else:
                values[prefix + name] = value
    return values


def _defaults_of_pandas(pandas: Any) -> Values:
    options = pandas._config.config._registered_options
    return {name: option.defval for name, option in options.items()}


# These matplotlib settings depend on the host's display, so they aren't sent.
OF_SCREEN = "backend", "backend_fallback", "interactive"


def _read_parameters(parameters: Any) -> Values:
    """Reads rcParams without looking up "backend", which would select one."""
    if isinstance(parameters, dict):
        values = dict(dict.items(parameters))
    else:
        values = {n: parameters[n] for n in parameters if n != "backend"}

    for name in OF_SCREEN:
        values.pop(name, None)
    return values


# Keyed by module name. A library is read only if the script has imported it.
LIBRARIES = {
    "sys": Library(
        lambda module: {"recursion": module.getrecursionlimit()},
        lambda module, _, limit: module.setrecursionlimit(limit),
        lambda _: {"recursion": 1000},
    ),
    "warnings": Library(
        lambda _: {"filters": _filters.read()},
        lambda module, _, filters: _filters.write(filters),
        lambda _: {"filters": _filters.DEFAULTS},
    ),
    "logging": Library(
        _read_levels, _write_level, lambda _: {"": 30, DISABLED: 0}
    ),
    "decimal": Library(
        _read_decimal, _write_decimal, lambda _: DECIMAL, is_per_thread=True
    ),
    "numpy": Library(
        _read_numpy,
        _write_numpy,
        lambda _: {**NUMPY_ERRORS, **NUMPY_PRINTING},
        is_per_thread=True,
    ),
    "pandas": Library(
        _read_pandas,
        lambda module, name, value: module.set_option(name, value),
        _defaults_of_pandas,
        pack=_referents.with_module,
    ),
    "matplotlib": Library(
        lambda module: _read_parameters(module.rcParams),
        lambda module, name, value: module.rcParams.update({name: value}),
        lambda module: _read_parameters(module.rcParamsDefault),
        pack=_referents.of_matplotlib,
    ),
    "sklearn": Library(
        lambda module: dict(module.get_config()),
        lambda module, name, value: module.set_config(**{name: value}),
        lambda module: dict(module._config._global_config),
        is_per_thread=True,
        pack=_referents.with_module,
    ),
}

# The pickle of each changed setting, by module and name.
Changes = dict[str, dict[str, bytes]]


class Snapshot(NamedTuple):
    """The pickled settings. Unpickling queues them for the next apply()."""

    pickled: bytes

    def __reduce__(self) -> tuple[Any, ...]:
        return _request, (self.pickled,)


class Settings:
    """Tracks the script's settings for the calls of one executor.

    Attributes:
        snapshot: None until a setting first differs from its default.
    """

    def __init__(self, warn_once: Callable[[str, str], None]) -> None:
        self.snapshot: Snapshot | None = None
        self._warn_once = warn_once
        self._thread = threading.current_thread()
        self._lock = threading.Lock()
        self._values: dict[str, Mapping[str, Any]] = {}
        self._changes: Changes = {}
        self._log: _records.CallerLog | None = None

    def refresh(self) -> None:
        """Reads the settings again, and updates snapshot if they changed.

        Per-thread settings are read only in the main thread and in the thread
        that created the executor. Calls from other threads get the same
        values.
        """
        threads = self._thread, threading.main_thread()
        is_of_script = threading.current_thread() in threads

        with self._lock:
            before = dict(self._changes), self._log
            for name, library in LIBRARIES.items():
                module = sys.modules.get(name)
                if module and (is_of_script or not library.is_per_thread):
                    # The module may be half imported, or an unrelated one with
                    # the same name.
                    with contextlib.suppress(Exception):
                        self._read(name, library, module)

            self._log = _records.describe_caller()
            if before != (self._changes, self._log):
                pickled = pickle.dumps((self._changes, self._log))
                self.snapshot = Snapshot(pickled)

    def _read(self, name: str, library: Library, module: object) -> None:
        values = library.read(module)
        if _equal(values, self._values.get(name)):
            return

        self._values[name] = values
        defaults = library.defaults(module)
        changes = {
            key: pickled
            for key, value in values.items()
            if not _equal(value, defaults.get(key))
            if (pickled := self._pickle(name, key, value))
        }

        self._changes.pop(name, None)
        if changes:
            self._changes[name] = changes

    def _pickle(self, name: str, key: str, value: object) -> bytes:
        setting = f"{key} of {name}"
        try:
            return bytes(cloudpickle.dumps(LIBRARIES[name].pack(key, value)))
        except Exception as error:
            self._warn_once(
                setting,
                f"can't send the setting {setting} to the workers: {error}"
                "; hint: set it in an initializer",
            )
            return b""


def _equal(one: Any, other: Any) -> bool:
    try:
        return bool(one is other or one == other)
    except Exception:  # for example, comparing arrays
        return False


# The rest runs in a worker process.

_pickled = b""
_wanted: Changes = {}
_applied: Changes = {}
_is_due = False


def _request(pickled: bytes) -> None:
    """Records the settings for apply, while a call is being unpickled.

    This runs before the function is loaded, as its imports may open a log
    file.
    """
    global _pickled, _wanted, _is_due
    _filters.mute()

    if pickled != _pickled:
        _pickled = pickled
        _wanted, _records.caller_log = pickle.loads(pickled)
        _is_due = True


def apply() -> None:
    """Applies the requested settings, once the call has been unpickled.

    As in a script, the settings then come after the imports.
    """
    global _is_due
    _filters.unmute()
    if not _is_due:
        return

    _is_due = False
    for name in {*_wanted, *_applied}:
        after_import(name, functools.partial(_apply_to, name))


@contextlib.contextmanager
def preserved() -> Iterator[None]:
    """Undoes the block's changes to settings that came from the caller."""
    before = {n: LIBRARIES[n].read(sys.modules[n]) for n in _applied}
    yield

    for name, values in before.items():
        after = LIBRARIES[name].read(sys.modules[name])
        for key in _applied[name].keys() & values.keys():
            if not _equal(values[key], after.get(key)):
                _write_quietly(name, key, values[key])


def _apply_to(name: str) -> None:
    library = LIBRARIES[name]
    module = sys.modules[name]
    wanted = _wanted.get(name, {})
    before = _applied.get(name, {})
    _applied[name] = wanted

    for key in {**before, **wanted}:
        if before.get(key) == wanted.get(key):
            continue

        try:
            if key in wanted:
                value = pickle.loads(wanted[key])
            else:
                value = library.defaults(module).get(key)
            _write_quietly(name, key, value)
        except Exception as error:  # the library's version may differ here
            setting = f"{key} of {name}"
            _records.notify(
                setting,
                f"can't apply the setting {setting} on "
                f"{os.environ.get('SCAGENT_NODE')}: {error}",
            )


def _write_quietly(name: str, key: str, value: object) -> None:
    """Writes a setting without deprecation warnings, which the script saw."""
    write = LIBRARIES[name].write
    if name == "warnings":
        write(warnings, key, value)
        return

    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        write(sys.modules[name], key, value)
