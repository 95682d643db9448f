"""Pickles just the arguments (the row) of each short call in a map.

The function and everything else that the calls share go into a preamble.
"""

from __future__ import annotations

import binascii
import pickle
from typing import Any

from . import _preamble, _state
from ._chunks import are_plain
from ._identity import are_apart, frozen_form
from ._pickling import CallPickler, Codec, Pickled
from ._segments import LARGE_BYTES
from ._sink import Sink
from ._spool import File
from ._versions import Versions

# Each group repeats the preamble, so its size is limited. A larger function,
# counted with its globals, is sent once as a file, and gains nothing from
# chunks.
MAX_PREAMBLE_BYTES = 64 << 10


class RowEncoder:
    """Encodes the argument rows for one callable.

    Args:
        function: a result of Codec.freeze_any. If it is None, encode always
            returns None.

    Attributes:
        preamble: extra segments for the first call of each group, in the
            position where other calls have the values of futures. Its contents
            only grow.
    """

    def __init__(self, codec: Codec, function: object) -> None:
        self._codec = codec
        self._function = function
        self._snapshot = codec.settings.snapshot

        self._definitions: dict[bytes, list[str]] = {}
        self._files: dict[str, bytes] = {}
        self._free_bytes = MAX_PREAMBLE_BYTES
        self._versions = codec.versions()
        self._pickler = _RowPickler(codec, self._versions)

        self.preamble: tuple[list[str], ...] = ()
        self._encoded_function: str | None = None
        if function is not None:
            self._encoded_function = self._encode(frozen_form(function))
            self._update_preamble()

    def forget_versions(self) -> None:
        """Drops cached hashes, as the user's code may have changed classes."""
        self._versions.clear()

    def accepts_plain(self, rows: list[tuple[Any, ...]]) -> bool:
        """Reports whether pickling rows can wait until their task is sent."""
        return bool(self._encoded_function) and are_plain(rows)

    def encode(self, row: tuple[Any, ...]) -> str | None:
        """Returns a row's pickle, or None if the call needs Codec.encode."""
        if not self._encoded_function or not are_apart(self._function, row):
            return None

        if self._codec.outside:
            self._codec.outside.check(row)
        return self._encode((row,))

    def _encode(self, value: object) -> str | None:
        pickler = self._pickler
        try:
            pickler.dump(value)
        except Exception:  # too large, or an error for Codec.encode to report
            self._pickler = _RowPickler(self._codec, self._versions)
            return None

        if pickler.is_plain:
            pickler.clear_memo()
        else:
            self._pickler = _RowPickler(self._codec, self._versions)
            if not self._extend_preamble(pickler):
                return None
        return _base64(pickler.sink.take())

    def _extend_preamble(self, pickler: _RowPickler) -> bool:
        """Adds what a pickle refers to, and reports whether that fitted."""
        if pickler.needs.futures:
            return False

        keys = pickler.definitions.keys() - self._definitions.keys()
        files = {f for f in pickler.needs.files if f not in self._files}
        if not keys and not files:
            return True

        size = sum(len(s) for key in keys for s in pickler.definitions[key])
        size += sum(file.size_bytes for file in files)
        if size > self._free_bytes:
            return False

        try:
            self._files.update({str(file): _read(file) for file in files})
        except OSError:  # it was deleted after its upload to the agent
            return False

        self._free_bytes -= size
        self._definitions.update(pickler.definitions)
        self._update_preamble()
        return True

    def _update_preamble(self) -> None:
        if self._encoded_function:
            parts = {1: self._snapshot, 0: self}
            self.preamble = ([_base64(pickle.dumps(parts))],)

    def __reduce__(self) -> tuple[Any, ...]:
        shared = self._encoded_function, self._definitions, self._files
        return _preamble.begin, shared


def _read(file: File) -> bytes:
    with open(file.path, "rb") as contents:
        return contents.read()


def _base64(data: bytes) -> str:
    return binascii.b2a_base64(data, newline=False).decode()


class _RowPickler(CallPickler):
    """Refers to definitions by their keys alone."""

    def __init__(self, codec: Codec, versions: Versions) -> None:
        self.sink = Sink(LARGE_BYTES)
        self.needs = Pickled(codec, [], set(), {})
        self.definitions: dict[bytes, list[str]] = {}
        self.is_plain = True  # True while it has seen only built-in types
        super().__init__(versions, self.needs, self.sink)

    def reducer_override(self, obj: Any) -> Any:
        self.is_plain = False
        if obj is _preamble.definition:
            return NotImplemented

        reduced = super().reducer_override(obj)
        if type(reduced) is tuple and reduced[0] is _state.definition:
            key, segments = reduced[1]
            self.definitions[key] = [str(segment) for segment in segments]
            return _preamble.definition, (key,)
        return reduced
