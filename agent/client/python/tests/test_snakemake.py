"""The plugin for Snakemake, with stand-ins for its jobs.

test/suites/snakemake.sh runs the plugin with Snakemake itself.
"""

from __future__ import annotations

import os
import queue
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest import mock

from snakemake_executor_plugin_scagent._command import worker_command
from snakemake_executor_plugin_scagent._guard import digests, placeholders
from snakemake_executor_plugin_scagent._submission import Submission, stop
from snakemake_executor_plugin_scagent._task import Project, Task, Unsupported

from .support import Case, until


class File(str):
    is_storage = False
    flags: dict[str, bool] = {}


class StoredFile(File):
    is_storage = True


class UpdatedFile(File):
    flags = {"update": True}


def job(**fields: Any) -> SimpleNamespace:
    defaults = {
        "name": "count",
        "rule": SimpleNamespace(script=None, notebook=None),
        "wildcards": [],
        "input": [],
        "output": [],
        "log": [],
        "benchmark": None,
        "params": [],
        "threads": 1,
        "attempt": 1,
        "resources": {},
        "is_group": lambda: False,
    }
    return SimpleNamespace(**{**defaults, **fields})


def task(**fields: Any) -> Task:
    return Task(job(**fields), Project(["Snakefile"], [], {"KEY": "hidden"}))


class ProjectCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.write("project/Snakefile", "glob_wildcards('{name}.txt')")
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.dir / "project")


class Description(ProjectCase):
    def test_resources_become_flags(self) -> None:
        cases: dict[str, dict[str, Any]] = {
            "-name=count a": {"wildcards": ["a", ""]},
            "-slots=3": {"threads": 3},
            "-slots=0": {"threads": 0},
            "-need=memory=600MB": {"resources": {"mem_mb": 600}},
            "-need=memory=5MiB": {"resources": {"mem_mib": 5}},
            "-need=gpu=1": {"resources": {"gpu": 1}},
            "-need=gpu=2": {"resources": {"nvidia_gpu": 2}},
            "-timeout=1h": {"resources": {"scagent": "-timeout=1h"}},
        }
        for flag, fields in cases.items():
            self.assertIn(flag, task(**fields).flags)

    def test_envvars_stay_out_of_the_command_line(self) -> None:
        self.assertNotIn("hidden", " ".join(task().flags))

    def test_only_local_inputs_travel_and_each_once(self) -> None:
        files = [File("a"), File("a/b"), File("/genome"), StoredFile("s3")]
        sent = [f for f in task(input=files).flags if f.startswith("-in=")]
        self.assertEqual(sent, ["-in=Snakefile", "-in=a"])

    def test_unsupported_jobs_are_refused(self) -> None:
        cases: dict[str, dict[str, Any]] = {
            "../a cannot be copied": {"input": [File("../a")]},
            "/a cannot be copied": {"output": [File("/a")]},
            "cannot be updated": {"output": [UpdatedFile("a")]},
            "a group": {"is_group": lambda: True},
            "quotation": {"resources": {"scagent": "-name '"}},
        }
        for message, fields in cases.items():
            with self.assertRaisesRegex(Unsupported, message):
                task(**fields)

    def test_command_omits_options_of_this_host(self) -> None:
        general = "--directory '/my project' --force --set-threads a=9 b=9"
        command = worker_command(job(), "Snakefile", ["count:"], general, None)
        self.assertEqual(command[-2:], ["count:", "--force"])


class Guard(ProjectCase):
    def test_changed_part_is_named(self) -> None:
        sent = digests.variables_of(job())
        self.assertEqual(digests.changed_part(job(input="a"), sent), "inputs")
        self.assertEqual(digests.changed_part(job(params=[1]), sent), "params")

    def test_directory_and_order_of_sets_may_differ(self) -> None:
        sent = digests.variables_of(job(params=[os.getcwd(), {0, 8}]))

        os.chdir(self.dir)
        on_worker = job(params=[os.getcwd(), {8, 0}])
        self.assertIsNone(digests.changed_part(on_worker, sent))

    def test_placeholder_can_be_written_but_not_read(self) -> None:
        path = Path("other.txt")
        path.touch()
        task().stage(self.dir / "stage")

        os.chdir(self.dir / "stage")
        placeholders.make_writable("")
        self.assertTrue(path.is_symlink())
        self.assertRaises(FileNotFoundError, path.read_text)
        path.write_text("new")


class Running(ProjectCase):
    def setUp(self) -> None:
        super().setUp()
        self.agent("worker")
        self.statuses: queue.Queue[int] = queue.Queue()

    def submit(self, line: str, keep_incomplete: bool = False) -> Submission:
        described = task(output=[File("out[1]")], log=[File("log")])
        command = ["sh", "-c", line]
        with mock.patch.dict(os.environ, self.env):
            submission = Submission(described, command, keep_incomplete)

        submission.watch(self.statuses.put)
        return submission

    def test_output_arrives(self) -> None:
        self.submit("echo $KEY >'out[1]'; touch log")
        self.assertEqual(self.statuses.get(), 0)
        self.assertEqual(Path("out[1]").read_text(), "hidden\n")

    def test_failure_leaves_only_the_log(self) -> None:
        self.submit("touch 'out[1]' log; exit 3")
        self.assertEqual(self.statuses.get(), 3)
        self.assertCountEqual(os.listdir(), ["Snakefile", "log"])

    def test_incomplete_output_can_stay(self) -> None:
        self.submit("touch 'out[1]' log; exit 3", keep_incomplete=True).wait()
        self.assertIn("out[1].failed", os.listdir())

    def test_stop_ends_the_task(self) -> None:
        mark = self.dir / "pid"
        submission = self.submit(f"echo $$ >{mark}; exec sleep 9999")
        until(lambda: mark.exists() and mark.read_text())

        stop([submission])
        with self.assertRaises(ProcessLookupError):
            os.kill(int(mark.read_text()), 0)
