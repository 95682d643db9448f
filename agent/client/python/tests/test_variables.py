"""Tests which variables the flags of an executor set."""

import os
import unittest
from unittest import mock

from scagent._variables import names_set_by


class NamesTest(unittest.TestCase):
    def test_pattern_sets_the_variables_that_match(self) -> None:
        with mock.patch.dict(os.environ, OX_LOG="1", FOX_LOG="1"):
            names = names_set_by(["OX_*", "GLOB=FOX_*"])

        self.assertLessEqual({"OX_LOG", "GLOB"}, names)
        self.assertNotIn("FOX_LOG", names)
