"""The bytes that travel when calls share a large value."""

import functools
import os
import pickle
import types
import unittest
from typing import Any, Callable
from unittest import mock

from scagent import _state
from scagent._modules import Modules
from scagent._pickling import Codec
from scagent._spool import RECENT_FILES, Spool
from scagent._worker import run_batch

TABLE = [[str(i)] * 2 for i in range(30_000)]
BLOB = bytes(len(pickle.dumps(TABLE)))

CALLS: dict[str, Callable[[int], Any]] = {
    "argument": lambda i: (print, ([[]] * i, TABLE), {}),
    "keyword": lambda i: (print, (i,), {"options": {"i": i, "t": TABLE}}),
    "partial": lambda i: (functools.partial(print, i, TABLE), (), {}),
    "global": lambda i: (lambda x: TABLE[x], (i,), {}),
    "global of closures": lambda i: (lambda: TABLE[i], (), {}),
    "attribute": lambda i: (id, (types.SimpleNamespace(i=i, b=BLOB),), {}),
    "batch": lambda i: (
        run_batch,
        ([(id, (j, TABLE), {}) for j in range(i)],),
        {},
    ),
}


class SegmentsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.spool = Spool()
        self.addCleanup(self.spool.close)
        self.codec = Codec(self.spool, Modules())

    def test_shared_value_travels_once(self) -> None:
        for name, make_call in CALLS.items():
            inline_bytes = 0
            paths: set[str] = set()
            for i in range(1, 5):
                pickled = self.codec.encode(*make_call(i))
                segments, files = pickled.segments, pickled.files
                inline_bytes += sum(map(len, segments))
                paths.update(file.path for file in files)

            sent_bytes = inline_bytes + sum(map(os.path.getsize, paths))
            with self.subTest(name):
                self.assertLess(sent_bytes, 1.2 * len(BLOB))

    def test_arguments_keep_their_common_objects(self) -> None:
        pickled = self.codec.encode(id, (TABLE[7], TABLE), {})
        segments, files = pickled.segments, pickled.files
        for file in files:
            work = os.path.dirname(file.path)
            os.rename(file.path, os.path.join(work, file))

        with mock.patch.dict(os.environ, SCAGENT_WORKDIR=work):
            _, (row, table), _ = _state.load(segments)
        self.assertEqual(table, TABLE)
        self.assertIs(row, table[7])

    def test_only_files_without_a_call_are_forgotten(self) -> None:
        held = self.spool.store([b"held"])
        dropped = self.spool.store([b"dropped"]).path
        for size in range(RECENT_FILES):
            self.spool.store([bytes(size)])

        self.assertEqual(self.spool.take_unused(), [dropped])
        self.assertIs(self.spool.store([b"held"]), held)
