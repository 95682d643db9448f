"""environment="mine". test/suites/python/environments.sh has conda and uv."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import unittest
import venv
from pathlib import Path
from typing import Any
from unittest import mock

import cloudpickle

import scagent
from scagent import _platform, _relocate
from scagent._layout import Layout, _is_movable, python_version

from .support import Case, needs_mounts

SITE = f"lib/python{python_version()}/site-packages"


@unittest.skipIf(_is_movable(), "a whole Python takes too long to set up")
class VenvTest(Case):
    """The caller runs in a small venv."""

    def setUp(self) -> None:
        super().setUp()
        self.venv = self.dir / "project/.venv"
        venv.create(self.venv, symlinks=True)
        self.site = self.venv / SITE
        shutil.copytree(cloudpickle.__path__[0], self.site / "cloudpickle")
        self.install("answer.py", "def main(): print(42)")

    def install(self, name: str, text: str) -> None:
        self.write(str(self.site / name), text)

    def start(self, script: str) -> subprocess.Popen[str]:
        with mock.patch("sys.executable", str(self.venv / "bin/python")):
            return super().start(script)

    def output(self, script: str) -> str:
        """Omits the progress, which appears only on a busy host."""
        lines = super().output(script).splitlines(keepends=True)
        return "".join(line for line in lines if " MB): " not in line)

    def test_calls_need_no_files_of_the_caller(self) -> None:
        script = f"#!{self.venv}/bin/python\nimport answer, edited, linked"
        self.write("project/.venv/bin/tool", script).chmod(0o755)
        (self.site / "linked.py").symlink_to(self.write("project/far.py", ""))
        self.write("project/src/edited.py", "")
        self.write("project/src/compiled/__init__.py", "")
        self.write("project/src/compiled/fast.so", "")
        self.install("editable.pth", f"{self.dir}/project/src")
        self.install("scagent/bin/scagent", "")

        self.check("""
            import edited, glob, subprocess

            def call():
                import answer, compiled
                assert os.path.exists(answer.__cached__)
                assert not glob.glob(".venv/**/bin/scagent", recursive=True)
                assert not [p for p in sys.path if "project/src" in p]
                subprocess.run("tool", check=True)

            with scagent.Executor(environment="mine", local=True) as pool:
                pool.submit(int).result()
                os.rename("project", "gone")
                pool.submit(call).result()
        """)

    def test_editable_data_and_own_extensions_have_files(self) -> None:
        self.write("src/tables/__init__.py", "")
        self.write("src/tables/data/a.txt", "42")
        self.write("src/tables/data/b.txt", "of the package")
        self.write("input.txt", "input")
        self.install("editable.pth", f"{self.dir}/src")

        self.check("""
            import importlib.resources, importlib.util, shutil
            shutil.copy(importlib.util.find_spec("_lsprof").origin, ".")
            importlib.invalidate_caches()
            import _lsprof, tables

            def call():
                assert _lsprof.__file__.startswith(os.environ["TMPDIR"])
                assert not [n for n in os.listdir() if "_lsprof" in n]
                assert os.listdir("tables/data") == ["b.txt"]

                data = importlib.resources.files(tables) / "data"
                return [(data / n).read_text() for n in ("a.txt", "b.txt")]

            inputs = ["input.txt:tables/data/b.txt"]
            options = dict(environment="mine", inputs=inputs, local=True)
            with scagent.Executor(**options) as pool:
                print(*pool.submit(call).result())
        """, "42 input\n")

    @needs_mounts
    def test_environment_lies_beside_a_project(self) -> None:
        self.write("project/sub/in", "x")
        self.check("""
            os.chdir("project/sub")

            def call():
                import answer
                os.rename("in", "out")
                return sorted(os.listdir("..")), os.listdir("../.venv")

            import logging; logging.disable()
            options = dict(environment="mine", project="..", local=True)
            with scagent.Executor(**options) as pool:
                print(*pool.submit(call).result(), os.listdir())
        """, "['.venv', 'sub'] [] ['out']\n")

    def test_further_sites_keep_their_order_and_scripts(self) -> None:
        self.write("dist-packages/answer.py", "def main(): print(43)")
        self.write(
            "dist-packages/answer-1.dist-info/entry_points.txt",
            "[console_scripts]\nask = answer:main",
        )

        self.check("""
            sys.path.insert(0, os.path.abspath("dist-packages"))
            with scagent.Executor(environment="mine", local=True) as pool:
                pool.submit(os.system, "ask").result()
        """, "43\n")

    def test_only_a_changed_environment_repeats_the_setup(self) -> None:
        self.agent("n1", "-slots=1")
        script = """
            def call():
                return os.stat(".venv/pyvenv.cfg").st_mtime, open("x").read()

            with scagent.Executor(environment="mine", inputs=["x"]) as pool:
                print(*pool.submit(call).result())
        """
        self.write("x", "old")
        stamp = self.output(script).split()[0]

        self.write("x", "new")
        self.install("__pycache__/answer.pyc", "")
        self.check(script, f"{stamp} new\n")

        self.install("another.py", "")
        self.assertNotIn(stamp, self.output(script))

    def test_setup_inputs_outputs_and_detach(self) -> None:
        self.agent("n1")
        self.write("project/make.py", "import answer; answer.main()")

        self.check("""
            import logging, shutil
            logging.disable()
            os.chdir("project")

            with scagent.Executor(
                environment="mine",
                inputs=["."],
                setup="python make.py >made",
                outputs=["*.out"],
                timeout=60,
            ) as pool:
                job = pool.detach(shutil.copy, ["made"], ["a.out"])
            print(open(next(job.results())).read(), end="")
        """, "42\n")

    def test_worker_without_python_is_named(self) -> None:
        (self.dir / "sh").symlink_to("/bin/sh")
        self.agent("bare", path=str(self.dir))

        output = self.output("""
            with scagent.Executor(environment="mine") as pool:
                print(pool.submit(int).exception())
        """)
        self.assertRegex(output, f"(?s)bare.*needs Python {python_version()}")

    def test_worker_of_another_architecture_is_named(self) -> None:
        self.agent("n1")
        self.write("uv.lock", "")
        output = self.output("""
            import platform
            platform.machine = lambda: "vax"

            try:
                scagent.Executor(environment="mine", flags="-wait-workers 1s")
            except scagent.BrokenPool as error:
                print(error)

            with scagent.Executor(environment="mine", flags="-on n1") as pool:
                print(pool.submit(int).exception())
        """)
        self.assertRegex(output, "skipping n1, because .* needs .*/vax")
        self.assertRegex(output, 'setup="uv sync.*setup_inputs=."uv.lock')
        self.assertIn("vax, and this host has", output)


class PartsTest(Case):
    def test_invalid_options(self) -> None:
        cases: dict[str, dict[str, Any]] = {
            'must be "mine"': {"environment": True},
            "can't be combined with image=": {"image": "python"},
            "combined with interpreter=": {"interpreter": "python"},
            "Pass where=": {"flags": ["-where=true"]},
            "use -gitignore": {"flags": "-exclude data"},
            "Both upload to .venv": {"inputs": ["env:.venv"]},
        }
        for want, options in cases.items():
            options.setdefault("environment", "mine")
            with self.subTest(want), self.assertRaisesRegex(ValueError, want):
                scagent.Executor(local=True, **options)

    def test_base_of_conda_travels_without_its_caches(self) -> None:
        self.write("conda-meta/history", "")
        base = str(self.dir.resolve())
        with mock.patch.multiple(sys, prefix=base, base_prefix=base):
            layout = Layout()

        self.assertEqual(layout.place_of(f"{base}/lib/a"), "lib/a")
        self.assertIsNone(layout.place_of(f"{base}/pkgs/a"))
        self.assertIsNone(layout.place_of(f"{base}/envs/a"))
        self.assertIsNone(layout.place_of(f"{base}/condarc"))
        self.assertIsNone(layout.place_of(f"{base}/pip.conf"))

    def test_variables_and_path_of_conda_arrive(self) -> None:
        self.write("conda-meta/state", '{"env_vars": {"DATA": "/old/data"}}')
        self.write("etc/conda/activate.d/a.sh", 'PATH="$DATA/bin:$PATH:/z"')
        with mock.patch.object(sys, "base_prefix", str(self.dir)):
            variables = Layout().conda_variables()

        plan = dict(conda=".", prefixes={"/old": "."}, variables=variables)
        with mock.patch.object(_relocate, "VENV", self.dir):
            activated = _relocate._activate(plan)

        self.assertEqual(activated["DATA"], f"{self.dir}/data")
        self.assertEqual(
            _relocate._added_to_path(activated["PATH"]),
            ([f"{self.dir}/data/bin"], ["/z"]),
        )

    @unittest.skipUnless(_platform._has_glibc(), "needs glibc")
    def test_libc_is_judged_by_the_files(self) -> None:
        self.assertEqual(_platform.libc_check([__file__, os.devnull]), "")
        check = _platform.libc_check(["/bin/sh"])
        need = _platform.glibc_need("/bin/sh") or 0

        statuses = {
            f"echo glibc 2.{need}": 0,
            f"echo glibc 2.{need}.9000": 0,
            f"echo glibc 2.{need - 1}": 7,
            "false": 7,
        }
        for getconf, want in statuses.items():
            script = f"fail() {{ exit 7; }}; getconf() {{ {getconf}; }}\n"
            status = subprocess.call(script + check, shell=True)
            self.assertEqual(status, want, getconf)

    def test_prefix_is_replaced_only_as_a_whole_path(self) -> None:
        prefixes = _relocate.Prefixes({"/env": Path("/longer")})
        self.assertEqual(
            prefixes.in_text(b"/usr/bin/env /envoy -L/env/lib '/env'"),
            b"/usr/bin/env /envoy -L/longer/lib '/longer'",
        )

    def test_prefix_in_a_binary_grows_only_into_padding(self) -> None:
        prefixes = _relocate.Prefixes({"/env": Path("/longer")})
        unpadded = b"/env/a".ljust(16, b"\0") + b"x"
        self.assertEqual(
            prefixes.in_binary(b"/env/ssl".ljust(260, b"\0") + unpadded),
            b"/longer/ssl".ljust(260, b"\0") + unpadded,
        )

    def test_shebang_with_a_space_uses_path(self) -> None:
        with mock.patch.object(_relocate, "VENV", Path("/a b")):
            script = _relocate._with_valid_shebang(b"#!/a b/bin/python\npass")
        self.assertEqual(script, b"#!/usr/bin/env python\npass")
