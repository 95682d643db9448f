"""The hints and notes in a message get lines of their own."""

import unittest

from scagent._bridge import _reword
from scagent._notices import warn

MESSAGE = "the disk is full; a; note: it has 1 GB; hint: free some space"


class HintsTest(unittest.TestCase):
    def test_lines_of_an_exception(self) -> None:
        self.assertEqual(
            _reword(MESSAGE),
            "the disk is full; a\nnote: it has 1 GB\nhint: free some space",
        )

    def test_lines_of_a_warning(self) -> None:
        # A warning may quote an exception, whose lines are already split.
        for text in MESSAGE, _reword(MESSAGE):
            with self.assertLogs("scagent", "WARNING") as logs:
                warn(text)

            self.assertEqual(
                [record.getMessage() for record in logs.records],
                [
                    "scagent: warning: the disk is full; a\n"
                    "scagent: note: it has 1 GB\n"
                    "scagent: hint: free some space"
                ],
            )
