"""Tests which variables the flags of an executor set."""

import os
import tempfile
import unittest
from unittest import mock

from scagent._variables import Variables, names_set_by


class NamesTest(unittest.TestCase):
    def test_pattern_sets_the_variables_that_match(self) -> None:
        with mock.patch.dict(os.environ, OX_LOG="1", FOX_LOG="1"):
            names = names_set_by(["OX_*", "GLOB=FOX_*"])

        self.assertLessEqual({"OX_LOG", "GLOB"}, names)
        self.assertNotIn("FOX_LOG", names)


class ForwardingTest(unittest.TestCase):
    def test_cache_in_temporary_directory_stays_here(self) -> None:
        temporary = os.path.join(tempfile.gettempdir(), "cache_1000")
        values = {
            "TORCHINDUCTOR_CACHE_DIR": temporary,
            "MPLCONFIGDIR": temporary,
            "TRITON_CACHE_DIR": os.path.abspath("/shared/triton"),
            "MY_RESULTS": temporary,
        }
        with mock.patch.dict(os.environ, values), self.assertLogs("scagent"):
            passed = Variables((), {}).for_project()

        self.assertEqual(
            passed.keys() & values, {"TRITON_CACHE_DIR", "MY_RESULTS"}
        )

    def test_project_in_temporary_directory_keeps_its_path(self) -> None:
        with tempfile.TemporaryDirectory() as project:
            self.addCleanup(os.chdir, os.getcwd())
            os.chdir(project)
            values = {"MPLCONFIGDIR": os.path.join(project, "mpl")}
            with mock.patch.dict(os.environ, values):
                with self.assertLogs("scagent"):
                    passed = Variables((), {}).for_project()

        self.assertIn("MPLCONFIGDIR", passed)
