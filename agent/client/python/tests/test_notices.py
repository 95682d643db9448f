"""How warnings and progress are shown."""

import unittest
from unittest import mock

from scagent._bridge import _reword
from scagent._environment import SETUP_SCRIPT
from scagent._notices import Notices, warn

MESSAGE = "the disk is full; a; note: it has 1 GB; hint: free some space"


class HintsTest(unittest.TestCase):
    def test_lines_of_an_exception(self) -> None:
        self.assertEqual(
            _reword(MESSAGE),
            "the disk is full; a\nnote: it has 1 GB\nhint: free some space",
        )

    def test_flags_become_options(self) -> None:
        for hint, want in {
            "name the results with -out": "name the results with outputs=",
            "add -project-root ..": 'add project=".."',
            "use -project instead of -out to apply removals": (
                "use project=True instead of outputs= to apply removals"
            ),
            "add -env PATH, or -in 'a b'": 'add env="PATH", or inputs="a b"',
            "add -exclude venv -discard venv": (
                'add flags=["-exclude", "venv", "-discard", "venv"]'
            ),
            "list them with -in instead": "list them with inputs= instead",
            "use -mount DIR:PATH": 'use flags=["-mount", "DIR:PATH"]',
            "each file with {#} in the name": (
                "each file with its argument in the name"
            ),
        }.items():
            self.assertEqual(_reword(f"x; hint: {hint}"), f"x\nhint: {want}")

    def test_commands_and_output_keep_their_flags(self) -> None:
        for text in (
            "setup failed: openssl rsa -in key",
            "x\nhint: run: scagent fetch -always -out-dir DIR",
            "x\nhint: start its agent with -resource gpu=4",
        ):
            self.assertEqual(_reword(text), text)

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


class ProgressTest(unittest.TestCase):
    def test_lines_become_rarer(self) -> None:
        notices = Notices()
        notices.expect_environment(10**6)

        with self.assertLogs("scagent", "WARNING") as logs:
            for second in range(200):
                with mock.patch("time.monotonic", return_value=second):
                    notices.progress(str(second))

        shown = [int(line.split()[-1]) for line in logs.output]
        self.assertEqual(shown, [2, 7, 17, 37, 77, 137, 197])

    def test_setup_ends_with_the_step_that_follows_it(self) -> None:
        # Its last line is shown while the worker stores the environment.
        self.assertIn("storing", SETUP_SCRIPT.splitlines()[-1])
