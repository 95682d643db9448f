"""How many calls are sent ahead."""

import unittest

from scagent._window import Window


class WindowTest(unittest.TestCase):
    def test_short_calls_widen_it_and_a_long_one_narrows_it(self) -> None:
        window = Window(slots=4, limit=None)
        for _ in range(100):
            window.record(0.001)
        self.assertEqual(window.size(), 105)

        window.record(1)
        self.assertEqual(window.size(), 5)
