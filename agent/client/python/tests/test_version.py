"""pip and npm upgrade a package only if its version has grown."""

import re
import unittest

from .support import PACKAGE


class Version(unittest.TestCase):
    def test_packages_have_the_number_of_the_release(self) -> None:
        source = PACKAGE / "../../../tasks/store/release/release.go"
        (release,) = re.findall(r"\bCurrent = (\d+)", source.read_text())

        for name in "pyproject.toml", "../node/package.json":
            manifest = (PACKAGE / name).read_text()
            self.assertRegex(manifest, rf'version\W+"0\.{release}\.\d+"')
